/** Completes a node's options: the command line comes first, then the environment, then the configuration file. */
import { resolve } from "node:path";
import { type Command, CommanderError, InvalidArgumentError } from "commander";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { directoryOf, type Environment, isInlineConfiguration, readConfiguration } from "#api/wiring/nats-target";
import { suggestionFor } from "#common/nearest-name";
import { isRecord } from "#services/transfer/tagged-json";
import { objectionTo } from "../input/places.ts";

/** The options that say how a node enters its cluster. The first source that has one of them decides. */
const entrances: readonly string[] = ["members", "join", "enable"];
/** The options that take several values in one variable, where a space before `NAME=` begins the next value. */
const repeatable: readonly string[] = ["set", "ensemble"];
const required = ["name", "cluster", "data"];
/** The options that are not read under their usual variable names. docs/operations/ACCESS.md has those for NATS. */
const ofNats: readonly string[] = ["nats", "config", "json"];

/** The environment or a configuration file. */
interface Source {
  /** Returns the values for an option, each in the syntax of the command line. */
  readonly textsFor: (name: string) => readonly string[];
  /** Names an option in messages. */
  readonly nameIn: (name: string) => string;
  /** Makes the error for a fault of this source. */
  readonly fault: (message: string) => Error;
  /** The directory in which a relative path begins, unless it is the current one. */
  readonly directory?: string;
}

const fileFault = (message: string): Error => new QuorateError("CONFIG", message);

/** @throws QuorateError CONFIG for a fault of the file, and UsageError for one of the environment or a missing option. */
export function completeOptions(command: Command, env: Environment): void {
  const { config } = command.opts<{ readonly config?: string }>();
  const file = readConfiguration(config, env);
  const path = config ?? env["QUORATE_CONFIG"] ?? "";
  const source = isInlineConfiguration(path) ? "the configuration" : path;
  if (!isRecord(file.node ?? {})) throw fileFault(`node in ${source} takes an object of options`);
  const { data, ...others } = file.node ?? {};
  const inFile = {
    ...others,
    ...(file.cluster === undefined ? {} : { cluster: file.cluster }),
    ...(typeof data === "string" ? { data } : {}),
  };
  const nameInFile = (name: string): string => `${name} in ${source}`;
  const ofFile: Source = {
    textsFor: (name) => textsOf(inFile[name as keyof typeof inFile], nameInFile(name)),
    nameIn: nameInFile,
    fault: fileFault,
    directory: directoryOf(path),
  };
  // As in every command, the cluster of --config overrides the environment.
  if (config !== undefined)
    take(command, {
      ...ofFile,
      textsFor: (name) => (name === "cluster" ? textsOf(file.cluster, nameInFile(name)) : []),
    });
  const ofEnvironment: Source = {
    textsFor: (name) => textsIn(env[variableOf(name)], name),
    nameIn: variableOf,
    fault: (message) => new UsageError(message),
  };
  for (const one of [ofEnvironment, ofFile]) take(command, one);
  const known = optionsOf(command).map((option) => option.attributeName());
  const unknown = Object.keys(others).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw fileFault(`${source}: a node has no option ${JSON.stringify(unknown)}${suggestionFor(unknown, known)}`);
  const missing = required.find((name) => command.getOptionValue(name) === undefined);
  if (missing === "data" && data !== undefined)
    throw fileFault(`${nameInFile("data")} takes a directory as a string, such as "data/n1"`);
  if (missing !== undefined)
    throw new UsageError(`the node needs --${missing}, or ${variableOf(missing)}, or a configuration file that has it`);
}

function optionsOf(command: Command): Command["options"] {
  return command.options.filter((option) => !ofNats.includes(option.attributeName()));
}

/** Sets the options that are still missing, with the parsers and checks of their flags. */
function take(command: Command, { textsFor, nameIn, fault, directory }: Source): void {
  const hasEntrance = entrances.some((name) => command.getOptionValue(name) !== undefined);
  const given = hasEntrance ? [] : entrances.filter((name) => textsFor(name).length > 0);
  if (given.length > 1) throw fault(`${given.map(nameIn).join(" and ")} exclude each other`);
  for (const option of optionsOf(command)) {
    const name = option.attributeName();
    const isGiven = !["default", undefined].includes(command.getOptionValueSource(name));
    if (isGiven || (hasEntrance && entrances.includes(name))) continue;
    let value: unknown;
    try {
      for (const text of textsFor(name))
        value = option.isBoolean() ? switchedOn(text) : (option.parseArg?.(text, value as never) ?? text);
    } catch (error) {
      if (!(error instanceof CommanderError)) throw error;
      throw fault(`${nameIn(name)}: ${error.message}`);
    }
    if (value === undefined) continue;
    const objection = objectionTo(option, value);
    if (objection !== undefined) throw fault(`${nameIn(name)} ${objection}`);
    // Node.js has decoded the environment already, so this character is the only trace of other bytes.
    if (typeof value === "string" && value.includes("\ufffd"))
      throw fault(`${nameIn(name)} is not valid UTF-8, or has U+FFFD: save it as UTF-8`);
    if (name === "data" && directory !== undefined) value = resolve(directory, value as string);
    command.setOptionValueWithSource(name, value, "config");
  }
}

/** Accepts only a value that means "on", because `QUORATE_ENABLE=0` must not create a cluster. */
function switchedOn(text: string): true {
  if (/^(?:true|1)$/i.test(text.trim())) return true;
  throw new InvalidArgumentError("It takes true or false.");
}

/** Returns the environment variable of an option, such as QUORATE_LOG_LEVEL for `logLevel`. */
function variableOf(name: string): string {
  return `QUORATE_${name.replaceAll(/[A-Z]/g, "_$&").toUpperCase()}`;
}

function textsIn(text = "", name: string): readonly string[] {
  return (repeatable.includes(name) ? text.split(/(?<![\s,])\s+(?=[^\s=]+=)|^\s+|\s+$/) : [text]).filter(
    (one) => !/^(?:false)?$/i.test(one),
  );
}

/**
 * Converts a JSON value to the syntax of the command line: `{ "tickMs": 50 }` becomes `tickMs=50`, and a list gets
 * commas. Null, which a template leaves for an unset variable, counts as a missing field.
 * @throws QuorateError CONFIG for null inside the value, where leaving it out would give a node other members than its
 *   peers, and for a deeper nesting than any option has.
 */
function textsOf(value: unknown, what: string): readonly string[] {
  if (value === undefined || value === null || value === false) return [];
  const textOf = (item: unknown): string => {
    if (item === null) throw fileFault(`${what} contains null: put a value in its place, or remove it`);
    if (typeof item === "object") throw fileFault(`${what} is nested too deeply: put a value or a list of names there`);
    return typeof item === "string" ? item : JSON.stringify(item);
  };
  const listOf = (items: unknown): string => (Array.isArray(items) ? items.map(textOf).join(",") : textOf(items));
  return isRecord(value) ? Object.entries(value).map(([name, one]) => `${name}=${listOf(one)}`) : [listOf(value)];
}
