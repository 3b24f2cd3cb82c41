/**
 * Which NATS servers, with which credentials and as which user: from options, the environment and a configuration file, in this order.
 *
 * Secrets stay out of what others can see: URLs are passed on without them, so that no error, log or file shows them.
 */
import { dirname, resolve } from "node:path";
import { QuorateError } from "#machines/protocol/errors";
import { anyUser, isName, nodesUser } from "#machines/protocol/identifiers";
import { redact, seedIn } from "#machines/protocol/secrets";
import type { ConnectionOptions, NatsOptions } from "#machines/protocol/public-types";
import { givenNames } from "#services/rpc/shared-options";
import type { NatsCredentials } from "#transport/nats-bus";
import { credentialReader, isContents, readNamedFile, tlsFiles, tlsOptions } from "./credential-files.ts";
import { descriptorOf, parseJson, textOf } from "./input-files.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface NatsTarget {
  /** Without credentials. */
  readonly servers: readonly string[];
  /** Whom the subjects of a client name. */
  readonly user: string;
  readonly credentials: NatsCredentials;
}

/** What a configuration file may hold. */
export interface NatsConfiguration extends Pick<ConnectionOptions, "servers" | "user" | "nats"> {
  readonly cluster?: string;
  /** Options of `quorate node`, by their names. */
  readonly node?: Readonly<Record<string, unknown>>;
}

export const localServer = "nats://127.0.0.1:4222";
const configurationKeys: readonly string[] = ["servers", "cluster", "user", "nats", "node"];
const credentialKeys = ["user", "pass", "token", "creds", "nkey"] as const;
const natsKeys: readonly string[] = [...credentialKeys, "tls"];
/**
 * These options of the NATS client change neither where nor as whom it connects. They are accepted and ignored, so that a program can pass the
 * object of its own connection.
 */
const ignoredNatsKeys: readonly string[] = [
  ...["name", "debug", "verbose", "pedantic", "noEcho", "noRandomize", "noAsyncTraces", "inboxPrefix"],
  ...["timeout", "pingInterval", "maxPingOut", "waitOnFirstConnect", "ignoreAuthErrorAbort"],
  ...["reconnect", "maxReconnectAttempts", "reconnectTimeWait", "reconnectDelayHandler"],
  ...["reconnectJitter", "reconnectJitterTLS"],
];

/** @throws QuorateError CONFIG that names what is wrong, but no secret. */
export function natsTarget(options: ConnectionOptions, env: Environment = process.env): NatsTarget {
  const file = readConfiguration(options.config, env);
  const { urls, login } = parseServers(options.servers ?? readVariable(env, "NATS_URL") ?? file.servers ?? localServer);
  const sources = [withoutOwnServers(options), login, environmentOptions(env), file.nats].map((one) => one ?? {});
  for (const source of sources) checkNatsOptions(source);
  // The first source that names credentials gives all of them: half of one and half of another would be nobody's.
  const named = sources.find(hasCredentials) ?? {};
  const { user, pass, token, creds, nkey } = named;
  const tls = sources.find((source) => source.tls !== undefined)?.tls;
  return {
    servers: urls,
    user: userOf(options.user ?? readVariable(env, "QUORATE_USER") ?? file.user, user),
    credentials: {
      ...defined({ user, pass, token }),
      ...(creds === undefined ? {} : { creds: credentialReader("creds", creds) }),
      ...(nkey === undefined ? {} : { nkeySeed: credentialReader("nkey", nkey) }),
      // With these options, even empty ones, the NATS client refuses a server without TLS.
      ...(tls || urls.some((url) => url.startsWith("tls:")) ? { tls: tlsOptions(tls || {}) } : {}),
    },
  };
}

/** The object of a program's own connection also names the servers. That is accepted if `servers` names the same ones. */
function withoutOwnServers({ nats, servers }: ConnectionOptions): NatsOptions | undefined {
  const { servers: repeated, ...rest } = (nats ?? {}) as NatsOptions & Pick<ConnectionOptions, "servers">;
  return repeated !== undefined && String(repeated) === String(servers) ? rest : nats;
}

function hasCredentials(source: NatsOptions): boolean {
  return credentialKeys.some((key) => source[key] !== undefined);
}

/** The one who is named, else the NATS user, else `any`. */
function userOf(named: string | undefined, natsUser: string | undefined): string {
  // The user's name appears in subjects, and those appear in logs.
  if (seedIn(`${named} ${natsUser}`) !== undefined)
    refuse("user takes a name, not the seed of an nkey: pass that as nkey");
  if (named === undefined) return isName(natsUser) && natsUser !== nodesUser ? natsUser : anyUser;
  if (!isName(named)) refuse("user takes letters, digits, - and _, at most 64, beginning with a letter or digit");
  if (named === nodesUser) refuse(`the user ${nodesUser} is that of the nodes: a client takes another name, or none`);
  return named;
}

// ---------------------------------------------------------------------------------------------------------------- URLs

const serverPattern = /^(?:(nats|tls):\/\/)?(?:([^\s/@]*)@)?([^\s/@:?#[\]]+|\[[0-9A-Fa-f:.]+\])(?::(\d{1,5}))?\/?$/;

interface Server {
  readonly url: string;
  readonly login: NatsOptions | undefined;
}

/** @param servers one URL, several with commas, or a list. @throws QuorateError CONFIG */
export function parseServers(servers: unknown): {
  readonly urls: readonly string[];
  readonly login: NatsOptions | undefined;
} {
  const list = (Array.isArray(servers) ? (servers as unknown[]) : [servers]).flatMap(parseList);
  if (list.length === 0) refuse("servers takes at least one NATS URL");
  const logins = list.flatMap(({ login }) => (login === undefined ? [] : [login]));
  if (new Set(logins.map((login) => JSON.stringify(login))).size > 1)
    refuse("servers takes one user and password: the URLs name different ones");
  return { urls: list.map(({ url }) => url), login: logins[0] };
}

/** A malformed URL is never quoted: nothing tells which part of it is the password. */
function parseList(servers: unknown): Server[] {
  const usage = "servers takes NATS URLs like nats://127.0.0.1:4222";
  if (typeof servers !== "string") return refuse(`${usage}, not a value of type ${typeof servers}`);
  const urls = servers.split(",").map((url) => url.trim());
  return urls.map((url, at) => {
    const [, scheme, userinfo, host, port] = serverPattern.exec(url) ?? [];
    // In nats://to,ken@host, the part before the comma would be taken for a host name, and be shown.
    const isSplit = at > 0 && scheme === undefined && userinfo !== undefined && !urls[at - 1]?.includes("@");
    const isPort = Number(port ?? 1) >= 1 && Number(port ?? 1) <= 65_535;
    if (host === undefined || redact(host) !== host || !isPort || isSplit)
      return refuse(`${usage}: ${urls.length > 1 ? `URL ${at + 1}` : "this one"} ${describeUrlError(url)}`);
    return { url: `${scheme ?? "nats"}://${host}${port === undefined ? "" : `:${port}`}`, login: loginIn(userinfo) };
  });
}

function describeUrlError(url: string): string {
  if (url === "") return "is empty";
  if (/^(?!nats:|tls:)\w+:\/\//.test(url)) return "begins with neither nats:// nor tls://";
  return "is not of the form [nats://][USER:PASSWORD@]HOST[:PORT], with a port up to 65535 and a percent-encoded password";
}

function loginIn(userinfo: string | undefined): NatsOptions | undefined {
  if (userinfo === undefined || userinfo === "") return undefined;
  const colon = userinfo.indexOf(":");
  try {
    if (colon === -1) return { token: decodeURIComponent(userinfo) };
    return { user: decodeURIComponent(userinfo.slice(0, colon)), pass: decodeURIComponent(userinfo.slice(colon + 1)) };
  } catch {
    return refuse("the user or password in a NATS URL is not percent-encoded correctly");
  }
}

/** URLs without what stands before their last @, which may hold a password that was not encoded. */
function withoutSecrets(urls: string): string {
  try {
    parseServers(urls);
  } catch {
    return "***";
  }
  return urls.replace(/^(\w+:\/\/)?.*@/s, "$1***@");
}

/** The command line as others may see it. */
export function shownArguments(words: readonly string[]): string {
  const flag = "--nats=";
  const shown = words.map((word, at) => {
    if (words[at - 1] === "--nats") return withoutSecrets(word);
    return word.startsWith(flag) ? flag + withoutSecrets(word.slice(flag.length)) : redact(word);
  });
  return shown.join(" ");
}

// --------------------------------------------------------------------------------------------------------------- files

/** Whether a configuration is given as JSON text, and not as a path. */
export function isInlineConfiguration(config: unknown): boolean {
  return typeof config === "string" && /^\s*\{\s*["}]/.test(config);
}

/** The directory that the paths in a configuration are relative to. One from a pipe or from a variable has none of its own. */
export function directoryOf(config: string): string {
  return isInlineConfiguration(config) || descriptorOf(config, 0) !== undefined ? "." : dirname(config);
}

/** @param path a path or JSON text; else QUORATE_CONFIG, else there is none. @throws QuorateError CONFIG */
export function readConfiguration(path: string | undefined, env: Environment): NatsConfiguration {
  const file = path ?? readVariable(env, "QUORATE_CONFIG");
  if (file === undefined) return {};
  const isInline = isInlineConfiguration(file);
  const text = isInline ? file : textOf(readNamedFile("config", file));
  const what = isInline ? "the configuration" : `the configuration ${file}`;
  const parsed = parseJson(what, text);
  checkKeys(what, parsed, configurationKeys);
  const { nats, ...rest } = parsed as NatsConfiguration;
  if (nats === undefined) return rest;
  checkNatsOptions(nats);
  return { ...rest, nats: relativeTo(directoryOf(file), nats) };
}

/** Paths in a configuration file are relative to it. */
function relativeTo(directory: string, { creds, nkey, tls, ...login }: NatsOptions): NatsOptions {
  const at = <T>(file: T): T | string =>
    typeof file === "string" && !isContents(file) ? resolve(directory, file) : file;
  const files = Object.entries(tls ?? {}).map(([name, value]: [string, unknown]) => [
    name,
    tlsFiles.has(name) ? at(value) : value,
  ]);
  return { ...login, ...defined({ creds: at(creds), nkey: at(nkey), tls: tls && Object.fromEntries(files) }) };
}

// --------------------------------------------------------------------------------------------------------- environment

function readVariable(env: Environment, name: string): string | undefined {
  return env[name] === "" ? undefined : env[name];
}

function environmentOptions(env: Environment): NatsOptions {
  const tls = defined({
    caFile: readVariable(env, "NATS_CA"),
    certFile: readVariable(env, "NATS_CERT"),
    keyFile: readVariable(env, "NATS_KEY"),
  });
  return defined({
    user: readVariable(env, "NATS_USER"),
    pass: readVariable(env, "NATS_PASSWORD"),
    token: readVariable(env, "NATS_TOKEN"),
    creds: readVariable(env, "NATS_CREDS"),
    nkey: readVariable(env, "NATS_NKEY"),
    tls: Object.keys(tls).length > 0 ? tls : undefined,
  });
}

// -------------------------------------------------------------------------------------------------------------- checks

/** @throws QuorateError CONFIG */
function checkNatsOptions(nats: unknown): void {
  checkKeys("nats", nats, natsKeys, ignoredNatsKeys);
  const fields = nats as Readonly<Record<string, unknown>>;
  const wrong = credentialKeys.find((key) => fields[key] !== undefined && typeof fields[key] !== "string");
  if (wrong !== undefined) refuse(`nats.${wrong} takes a string`);
  if (!["undefined", "object", "boolean"].includes(typeof fields["tls"]))
    refuse("nats.tls takes an object, true or false");
}

function checkKeys(what: string, value: unknown, known: readonly string[], ignored: readonly string[] = []): void {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    refuse(`${what} takes an object with ${known.join(", ")}`);
  const unknown = givenNames(value as object).find((key) => !known.includes(key) && !ignored.includes(key));
  if (unknown === undefined) return;
  // A field that is no plain word may be a secret whose name was left out.
  const shown = /^[A-Za-z_]{1,24}$/.test(unknown) ? JSON.stringify(unknown) : "such field";
  refuse(`${what} has no ${shown}; it takes ${known.join(", ")}`);
}

function refuse(message: string): never {
  throw new QuorateError("CONFIG", message);
}

function defined<T extends object>(fields: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never;
}
