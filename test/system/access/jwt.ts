/** The JWTs of a NATS server in operator mode. */
import type { nkeys } from "@nats-io/transport-node";

type KeyPair = ReturnType<typeof nkeys.createUser>;

/** Returns a JWT as `nsc` makes it. `more` is added to its NATS claims. */
export function jwt(
  issuer: KeyPair,
  subject: string,
  type: "operator" | "account" | "user",
  more: object = {},
): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  const limits = { subs: -1, conn: -1, leaf: -1, imports: -1, exports: -1, data: -1, payload: -1, wildcards: true };
  const claims = {
    ...{ jti: "x", iat: Math.floor(Date.now() / 1000), iss: issuer.getPublicKey(), name: type, sub: subject },
    nats: { type, version: 2, ...(type === "account" ? { limits } : { subs: -1, data: -1, payload: -1 }), ...more },
  };
  const signed = `${part({ typ: "JWT", alg: "ed25519-nkey" })}.${part(claims)}`;
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`;
}
