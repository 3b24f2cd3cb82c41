/** Validates the options of `startNode` and `connect` before anything is opened. */
import { rootEnsemble, rootModifierName } from "#protocol/cluster/cluster-state";
import { QuorateError } from "#common/errors";
import { maxMembers } from "#protocol/consensus/quorum";
import { isName } from "#protocol/identifiers";
import { redact, seedIn } from "#common/secrets";
import type { ClientOptions, EnsembleConfig, NodeOptions } from "#services/types/public-types";
import { formatArgument } from "#services/rpc/arguments";
import { givenNames } from "#services/rpc/shared-options";
import { checkConnection } from "./shared-connection.ts";

const nodeKeys = [
  "name",
  "cluster",
  "servers",
  "connection",
  "dataDir",
  "members",
  "join",
  "zone",
  "ensembles",
  "modifiers",
  "vnodeCommands",
  "settings",
  "backend",
  "logLevel",
  "nats",
  "config",
  "log",
  "thread",
];
const clientKeys = ["cluster", "servers", "connection", "user", "timeoutMs", "maxValueBytes", "nats", "config", "log"];
const backends = ["level", "memory"];
const logLevels = ["debug", "info", "warn", "error", "silent"];
/** A starting node keeps asking each node of `members` or `join`. */
const maxListedNodes = 1000;
const nameRule = "1 to 64 letters, digits, - or _, beginning with a letter or digit";

/** @throws QuorateError CONFIG that names the option and what it takes. */
export function checkNodeOptions(options: NodeOptions): void {
  checkShape("startNode", options, nodeKeys);
  checkName("name", options.name);
  checkName("cluster", options.cluster);
  checkConnection(options, "node");
  if (typeof options.dataDir !== "string" || options.dataDir === "") refuse("dataDir takes the path of a directory");
  if (redact(options.dataDir) !== options.dataDir) refuse("dataDir takes the path of a directory, not credentials");
  if (options.members !== undefined) checkMembers("members", options.members, maxListedNodes);
  if (options.zone !== undefined) checkName("zone", options.zone);
  if (options.join !== undefined) checkMembers("join", options.join, maxListedNodes);
  if (options.join !== undefined && options.members !== undefined) refuse("members and join exclude each other");
  for (const [ensemble, config] of Object.entries(options.ensembles ?? {})) checkEnsemble(ensemble, config);
  checkModifiers(options.modifiers);
  checkVnodeCommands(options.vnodeCommands);
  const { backend = "level" } = options;
  if (typeof backend !== "function" && !backends.includes(backend))
    refuse(`backend takes ${backends.join(", ")}, or a function that returns a database, not ${formatOption(backend)}`);
  checkChoice("logLevel", options.logLevel, logLevels);
  if (options.thread !== undefined && typeof options.thread !== "boolean") refuse("thread takes true or false");
  checkLogger(options.log);
}

/** @throws QuorateError CONFIG that names the option and what it takes. */
export function checkClientOptions(options: ClientOptions, call = "connect", moreKeys: readonly string[] = []): void {
  checkShape(call, options, [...clientKeys, ...moreKeys]);
  checkName("cluster", options.cluster);
  checkConnection(options, "client");
  checkLogger(options.log);
  const { timeoutMs, maxValueBytes } = options;
  if (timeoutMs !== undefined && !(typeof timeoutMs === "number" && timeoutMs > 0 && Number.isFinite(timeoutMs)))
    refuse(`timeoutMs takes milliseconds above 0, not ${formatOption(timeoutMs)}`);
  if (maxValueBytes !== undefined && !(Number.isInteger(maxValueBytes) && maxValueBytes >= 1))
    refuse(`maxValueBytes takes a whole number of bytes above 0, not ${formatOption(maxValueBytes)}`);
}

export function refuse(message: string): never {
  throw new QuorateError("CONFIG", message);
}

/** Formats an option's value for an error message. Only a short word is quoted, because the value may be a misplaced credential. */
export function formatOption(value: unknown): string {
  if (typeof value === "string") return /^[a-z\d. -]{0,12}$/.test(value) ? JSON.stringify(value) : "this text";
  return typeof value === "object" && value !== null
    ? "an object"
    : typeof value === "function"
      ? "a function"
      : String(value);
}

export function checkShape(call: string, options: unknown, keys: readonly string[]): void {
  if (typeof options !== "object" || options === null) refuse(`${call} takes an object of options`);
  for (const key of givenNames(options)) {
    if (!keys.includes(key)) refuse(`${call} has no option ${JSON.stringify(key)}; it takes ${keys.join(", ")}`);
  }
}

export function checkName(option: string, value: unknown): void {
  if (!isName(value)) refuse(`${option} takes ${nameRule}, not ${formatOption(value)}`);
  // Reject an nkey seed, because names appear in every log line and would leak it.
  if (seedIn(value) !== undefined) refuse(`${option} takes a name, not the seed of an nkey`);
}

function checkEnsemble(ensemble: string, config: EnsembleConfig): void {
  checkName("the name of an ensemble", ensemble);
  if (ensemble === rootEnsemble) refuse(`the ensemble name ${rootEnsemble} is the cluster's own`);
  checkMembers(`ensemble ${ensemble}: members`, (config as EnsembleConfig | null)?.members, maxMembers);
}

function checkMembers(option: string, members: unknown, most: number): void {
  if (!Array.isArray(members) || members.length === 0) refuse(`${option} takes at least one node name`);
  if (members.length > most) refuse(`${option} takes at most ${most} nodes, not ${members.length}`);
  for (const member of members as unknown[]) checkName(`a name in ${option}`, member);
  if (new Set(members).size !== members.length) refuse(`${option} names a node twice`);
}

export function checkModifiers(modifiers: unknown): void {
  if (modifiers === undefined) return;
  if (typeof modifiers !== "object" || modifiers === null) refuse("modifiers takes { NAME: function }");
  for (const [name, modifier] of Object.entries(modifiers)) {
    checkName("the name of a modifier", name);
    if (name === rootModifierName) refuse(`the modifier name ${name} is taken`);
    if (typeof modifier !== "function") refuse(`modifier ${name} takes a function`);
  }
}

export function checkVnodeCommands(commands: unknown): void {
  if (commands === undefined) return;
  if (typeof commands !== "object" || commands === null || Symbol.iterator in commands)
    refuse("vnodeCommands takes { NAME: function }");
  for (const [name, handler] of Object.entries(commands)) {
    if (!isName(name)) refuse(`the vnode command ${formatArgument(name)} needs a name of ${nameRule}`);
    checkName("the name of a vnode command", name);
    if (typeof handler !== "function") refuse(`vnode command ${name} takes a function`);
  }
}

function checkLogger(log: unknown): void {
  if (log !== undefined && typeof log !== "function") refuse("log takes a function (level, message, fields)");
}

function checkChoice(option: string, value: string | undefined, choices: readonly string[]): void {
  if (value !== undefined && !choices.includes(value))
    refuse(`${option} takes ${choices.join(", ")}, not ${formatOption(value)}`);
}
