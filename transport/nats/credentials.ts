/** Turns credentials into the authenticators of the NATS client. */
import { type Authenticator, credsAuthenticator, nkeyAuthenticator } from "@nats-io/transport-node";
import { QuorateError } from "#machines/protocol/errors";

export interface NatsCredentials {
  readonly user?: string;
  readonly pass?: string;
  readonly token?: string;
  /** Reads a `.creds` file. Called at each connection. */
  readonly creds?: () => Uint8Array;
  /** Reads a file with the seed of an nkey. Called at each connection. */
  readonly nkeySeed?: () => Uint8Array;
  /** The application's own authenticators. Called at each connection. */
  readonly authenticators?: readonly Authenticator[];
  /** With it, even if it is empty, a server without TLS is refused. */
  readonly tls?: object;
}

/** @throws QuorateError CONFIG if a file holds no credentials. */
export function authenticatorsOf({ creds, nkeySeed, authenticators = [] }: NatsCredentials): Authenticator[] {
  return [
    ...authenticators.map(guarded),
    ...(creds === undefined ? [] : [renewed("creds", creds, credsAuthenticator)]),
    ...(nkeySeed === undefined ? [] : [renewed("nkey", nkeySeed, (seed) => nkeyAuthenticator(withoutSpace(seed)))]),
  ];
}

/** Replaces the error of an application's authenticator, because its message may quote a secret. */
function guarded(authenticator: Authenticator): Authenticator {
  return (...args) => {
    try {
      return authenticator(...args);
    } catch (error) {
      const name = error instanceof Error ? error.name : "a value";
      throw new QuorateError("CONFIG", `nats.authenticator threw ${name}`);
    }
  };
}

/** Reads the file for each connection. While the file is missing or half written, its last usable contents are used. */
function renewed(option: string, read: () => Uint8Array, make: (bytes: Uint8Array) => Authenticator): Authenticator {
  let good: Authenticator;
  const renew = (): Authenticator => {
    const next = make(read());
    next("test");
    return next;
  };
  try {
    good = renew();
  } catch {
    throw new QuorateError("CONFIG", `the file of nats.${option} holds no credentials that can be used`);
  }
  return (nonce) => {
    try {
      good = renew();
    } catch {
      // The file is half written, or gone.
    }
    return good(nonce);
  };
}

function withoutSpace(seed: Uint8Array): Uint8Array {
  return seed.filter((byte) => byte > 32);
}
