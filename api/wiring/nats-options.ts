/** Validates the option `nats`, and picks the fields that are passed to the NATS client. No error message quotes a value. */
import { QuorateError } from "#common/errors";
import { suggestionFor } from "#common/nearest-name";
import type { NatsOptions } from "#services/types/public-types";
import { givenNames } from "#services/rpc/shared-options";
import type { NatsClientOptions } from "#transport/nats/dialer";
import { durationMsOf } from "#common/input/units";

interface Rule {
  readonly takes: string;
  accepts(value: unknown): boolean;
}

const maxNumber = 2 ** 31 - 1;
const isFunction = (value: unknown): boolean => typeof value === "function";
const text: Rule = { takes: "a string", accepts: (value) => typeof value === "string" };
const flag: Rule = { takes: "true or false", accepts: (value) => typeof value === "boolean" };
const number: Rule = {
  takes: `a number from 0 to ${maxNumber}`,
  accepts: (value) => typeof value === "number" && value >= 0 && value <= maxNumber,
};

const credentialRules: Readonly<Record<string, Rule>> = {
  user: text,
  pass: text,
  token: text,
  creds: text,
  nkey: text,
  authenticator: { takes: "a function or a list of functions", accepts: (value) => [value].flat().every(isFunction) },
};

const clientRules: Readonly<Record<keyof NatsClientOptions, Rule>> = {
  name: text,
  inboxPrefix: {
    takes: "a subject without wildcards",
    accepts: (value) => typeof value === "string" && !/(^|\.)[*>](\.|$)/.test(value),
  },
  ignoreClusterUpdates: flag,
  noRandomize: flag,
  verbose: flag,
  pedantic: flag,
  timeout: number,
  pingInterval: number,
  maxPingOut: number,
  reconnectTimeWait: number,
  reconnectJitter: number,
  reconnectDelayHandler: { takes: "a function", accepts: isFunction },
};

/** As in the NATS client, 0 selects the default of these options. */
const defaultAtZero: readonly string[] = ["timeout", "pingInterval", "maxPingOut"];

/**
 * These options of the NATS client are accepted and ignored, so that a program can pass the options of its own connection. They would end the
 * reconnects, hide a node's frames from itself, print credentials, or concern steps that Quorate does itself.
 */
const ignoredKeys: readonly string[] = [
  ...["reconnect", "maxReconnectAttempts", "ignoreAuthErrorAbort", "waitOnFirstConnect", "reconnectJitterTLS"],
  ...["noEcho", "debug", "noAsyncTraces", "resolve"],
];

const knownKeys: readonly string[] = [...Object.keys(credentialRules), "tls", ...Object.keys(clientRules)];

const durationKeys: readonly string[] = ["timeout", "pingInterval", "reconnectTimeWait", "reconnectJitter"];

/** Converts the durations of a configuration file, such as `"5s"`, to milliseconds. It leaves all else to `checkNatsOptions`. */
export function withDurations(nats: NatsOptions): NatsOptions {
  const converted = Object.entries((nats as NatsOptions | null) ?? {}).flatMap(([key, value]) =>
    durationKeys.includes(key) && typeof value === "string" ? [[key, durationMsOf(value) ?? value]] : [],
  );
  return converted.length === 0 ? nats : { ...nats, ...(Object.fromEntries(converted) as NatsOptions) };
}

export function hasCredentials(source: NatsOptions): boolean {
  return givenNames(source).some((key) => Object.hasOwn(credentialRules, key));
}

/** Returns the options for the NATS client. Each comes from the first source that sets it. */
export function clientOptionsOf(sources: readonly NatsOptions[]): NatsClientOptions {
  const isSet = ([key, value]: [string, unknown]): boolean =>
    Object.hasOwn(clientRules, key) && (value ?? null) !== null && !(value === 0 && defaultAtZero.includes(key));
  return Object.fromEntries(sources.toReversed().flatMap((source) => Object.entries(source).filter(isSet)));
}

/** @throws QuorateError CONFIG */
export function checkNatsOptions(nats: unknown): void {
  checkKeys("nats", nats, knownKeys, ignoredKeys);
  const fields = nats as Readonly<Record<string, unknown>>;
  for (const [key, { takes, accepts }] of Object.entries({ ...credentialRules, ...clientRules })) {
    const isAbsent = fields[key] === undefined || (fields[key] === null && Object.hasOwn(clientRules, key));
    if (!isAbsent && !accepts(fields[key])) refuse(`nats.${key} takes ${takes}`);
  }
  if (!["undefined", "object", "boolean"].includes(typeof fields["tls"]))
    refuse("nats.tls takes an object, true, false or null");
}

/** @throws QuorateError CONFIG if `value` is no object, or has a field that is neither known nor ignored. */
export function checkKeys(
  what: string,
  value: unknown,
  known: readonly string[],
  ignored: readonly string[] = [],
): void {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    refuse(`${what} takes an object with ${known.join(", ")}`);
  const unknown = givenNames(value as object).find((key) => !known.includes(key) && !ignored.includes(key));
  if (unknown === undefined) return;
  // A field name that is not a plain word may be a misplaced secret, so it is not quoted.
  const shown = /^[A-Za-z_]{1,24}$/.test(unknown) ? JSON.stringify(unknown) : "such field";
  refuse(`${what} has no ${shown}; it takes ${known.join(", ")}${suggestionFor(unknown, known)}`);
}

function refuse(message: string): never {
  throw new QuorateError("CONFIG", message);
}
