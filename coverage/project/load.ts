/** Finds the machine or the model in a user's file, as bundlers would load it. */
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, extname, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { stripVTControlCharacters } from "node:util";
import type { AnyStateMachine } from "xstate";
import { UsageError } from "#common/coded-error";
import { nodesBelow } from "../engine/chart.ts";
import { placeOfPath, type Runner, type Source } from "../suite/imports.ts";
import { seeded } from "../engine/freeze.ts";
import { guessArguments, machinesMade, madeIn } from "../infer/machine-factories.ts";
import { defineModel } from "../engine/define-model.ts";
import { hasOnlyRules, hasRules, isLostModel, isMachine, isModel, type Model } from "../engine/model.ts";
import { literal } from "../engine/values.ts";
import { messageOf } from "../engine/world.ts";
import { QuorateError } from "#common/errors";
import { locateError } from "./error-location.ts";
import { loadedInTime } from "./load-deadline.ts";
import { importModule, importWatched, isInvalidChart } from "./loader/modules.ts";
import { checkXStateOf } from "./xstate-version.ts";
import { watchBlocked, whileLoading } from "../side-effects/block.ts";
import { BlockedCalls } from "./blocked-calls.ts";
import { watchEnvironment } from "../engine/environment.ts";
import { noteNames, withoutSecretData } from "../engine/secrets.ts";
import { namesInSource } from "./public-names.ts";
import { unsetVariables } from "./unset-variables.ts";
import type { Declared } from "../infer/declared.ts";
import { parametersOf } from "./types/machine-types.ts";
import { noteLoaded } from "./types/programs.ts";

export interface LoadedModel {
  readonly model: Model;
  /** The absolute path of the file. */
  readonly path: string;
  /** The file's text, followed by that of its relative imports. */
  readonly text: string;
  readonly from: Omit<Source, "path">;
  /** Says which arguments were guessed, if a factory has made the machine. */
  readonly notice?: string;
  /** The exported function or class that has made the machine, if any. */
  readonly factory?: unknown;
  /** The name for written files, if the machine has no id or its id comes from guessed arguments. */
  readonly title?: string;
  /** Names what the load has left out: each import that a stand-in replaces, and each factory beside a machine. */
  readonly replacements: readonly string[];
  /** Whether the file needed the loader, because Node.js does not run it as it is. */
  readonly isCompiled: boolean;
  /** The source files that the load has read, beginning with `path`. */
  readonly files: readonly string[];
  /** The calls that were blocked while the files loaded or a factory ran. Their timers can add more. */
  readonly blocked: BlockedCalls;
  /** Runs all of the project's files again, for a second run. The result is undefined if that fails. */
  readonly loadAnew: () => Promise<LoadedModel | undefined>;
}

export interface LoadOptions {
  readonly cwd: string;
  /** Conditions of package imports and exports, for TypeScript files. */
  readonly conditions?: readonly string[];
  /** Runs the file anew, if it was loaded before. */
  readonly isAgain?: boolean;
  /** Whether the load is for a second run. It runs the file's imports anew too, and its names are not noted. */
  readonly isSecond?: boolean;
  /**
   * Whether the machine is going to run. The arguments of a factory then include what its guards and assignments read.
   */
  readonly willRun?: boolean;
  /** Whether several models of one machine all count. By default the last one replaces the others. */
  readonly withEveryModel?: boolean;
  /** Receives the absolute path of each source file that the load reads, also if it fails. */
  readonly files?: Set<string>;
}

type Exports = Readonly<Record<string, unknown>>;
/** What one attempt to load a file has needed. */
interface Attempt {
  readonly needsBrowser: boolean;
  /** The reason for each replaced import. */
  readonly replaced: Map<string, string>;
  isCompiled: boolean;
}
type FactoryOptions = Pick<LoadOptions, "willRun" | "withEveryModel"> & { readonly path: string };
type FoundModel = Pick<LoadedModel, "model" | "from" | "notice" | "title" | "factory">;

/**
 * The files that have read the clock or random numbers while loading. Node.js runs a module only once, so the set
 * outlives a load.
 */
const seededFiles = new Set<string>();
/** XState gives this id to a machine that declares none. */
const anonymous = "(machine)";
const javascript = new Set([".js", ".mjs", ".cjs", ".jsx"]);
const typescript = new Set([".ts", ".mts", ".cts", ".tsx"]);
const browserNames =
  "window|document|navigator|localStorage|sessionStorage|matchMedia|location|HTMLElement|Audio|Image|Notification|chrome";
/** XState has a `self` too, so only the members of the global one count. */
const globalSelf =
  /(?<![\w$.])self\??\.(addEventListener|location|navigator|crypto|performance|(local|session)Storage|innerWidth)\b/;
/** The stubs of the browser stay, so a second load would not notice that these files need them. */
const browserFiles = new Set<string>();

/**
 * `FILE` or `FILE#NAME`: an export, or the id of a machine that is not exported. A file with one model, or without a
 * model and with one machine, needs no name.
 * @throws UsageError if the file or the name does not exist, or if the file has no machine or several.
 * @throws QuorateError CONFIG if the file cannot be loaded.
 */
export async function loadModel(target: string, options: LoadOptions): Promise<LoadedModel> {
  const [loaded] = await loadWith(target, options, async (...args) => [await pick(...args)]);
  return loaded as LoadedModel;
}

/**
 * As `loadModel`, but `FILE` without a name yields every machine of the file.
 * @throws UsageError if the file or the name does not exist, or if the file has no machine.
 * @throws QuorateError CONFIG if the file cannot be loaded.
 */
export function loadModels(target: string, options: LoadOptions): Promise<LoadedModel[]> {
  return loadWith(target, options, pickAll);
}

/** vitest and Jest set `NODE_ENV` unless it is set, so a machine must see the same value while its tests are planned. */
export function adoptEnvironmentOf(runner: Runner): void {
  if (runner !== "node:test") process.env["NODE_ENV"] ??= "test";
}

/** Turns a machine's name into a file name without directories or control characters. */
export function safeFileName(name: string): string {
  const safe = name.replaceAll(/[^\p{L}\p{N}_.-]+/gu, "-").replaceAll(/^[.-]+|-+$/g, "");
  return safe.replace(/^(.{50}).+/su, "$1") || "machine";
}

/** Whether the user has written a model. One with nothing but rules is otherwise treated like a bare machine. */
export function hasOwnModel({ from, model }: LoadedModel): boolean {
  return from.isModel || hasRules(model);
}

async function loadWith(target: string, given: LoadOptions, select: typeof pickAll): Promise<LoadedModel[]> {
  watchEnvironment();
  const blocked = new BlockedCalls();
  const found = await watchBlocked(blocked.add, () =>
    whileLoading(() => loadFile(target, given, select), blocked.noteInert),
  );
  const anew = (): Promise<LoadedModel[]> =>
    loadWith(target, { ...given, files: new Set(), isSecond: true }, select).catch(() => []);
  return found.map((one, at) => ({ ...one, blocked, loadAnew: async () => (await anew())[at] }));
}

async function loadFile(
  target: string,
  given: LoadOptions,
  select: typeof pickAll,
): Promise<Omit<LoadedModel, "blocked" | "loadAnew">[]> {
  const options = { ...given, files: given.files ?? new Set<string>() };
  const at = target.lastIndexOf("#");
  const [file, wanted] = at > 0 ? [target.slice(0, at), target.slice(at + 1)] : [target, ""];
  const path = resolve(options.cwd, file);
  // The errors of a load name its files too.
  const note: typeof noteNames = (...args) => given.isSecond === true || noteNames(...args);
  note(target, () => namesInSource([path, ...options.files], []));
  if (!existsSync(path) || !statSync(path).isFile()) throw new UsageError(`there is no file ${file}`);
  if (!javascript.has(extname(path)) && !typescript.has(extname(path)))
    throw new UsageError(`${file} is neither JavaScript nor TypeScript (.js, .mjs, .cjs, .ts, .mts)`);
  checkXStateOf(path, file);
  const text = textAround(path);
  addImports(path, options.files);
  // XState reports an invalid chart from many frames below the user's line.
  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, 100);
  const onSeed = (name: string): void => void seededFiles.add(name).add(path);
  const load = async (needsBrowser: boolean): Promise<Attempt & Awaited<ReturnType<typeof machinesMade>>> => {
    if (needsBrowser) {
      await import("../engine/browser-stubs.ts");
      browserFiles.add(path);
    }
    const attempt: Attempt = { needsBrowser, replaced: new Map(), isCompiled: false };
    const missesBrowser = (error: unknown): boolean =>
      !needsBrowser && new RegExp(`(${browserNames}|\\bself) is not defined`).test(String(error));
    try {
      const made = await machinesMade(
        () => seeded(() => loadedInTime(file, importFile(path, file, options, attempt)), onSeed),
        path,
      );
      if (![...attempt.replaced.values()].some(missesBrowser)) return { ...attempt, ...made };
    } catch (error) {
      if (![error, ...attempt.replaced.values()].some(missesBrowser)) throw error;
    }
    return load(true);
  };
  const { machines, result, needsBrowser, replaced, isCompiled } = await load(
    new RegExp(`\\b(${browserNames})\\??[.[]`).test(text) || globalSelf.test(text) || browserFiles.has(path),
  );
  noteLoaded(options.files, options.conditions);
  checkModelsLoaded(result as Exports, wanted, file, replaced);
  const own = madeIn(path, machines);
  // A file that declares a machine but has made none yet has a factory, so the machines of its imports are not meant.
  const hasFactory = wanted === "" && /\bcreateMachine\s*[(<]/.test(readFileSync(path, "utf8"));
  const found = await select(
    result as Exports,
    own.length > 0 || hasFactory ? own : machines,
    { ...options, path },
    file,
    wanted,
  ).catch((error: unknown) => {
    // The machine may have been in a replaced import.
    throw error instanceof UsageError
      ? new UsageError(error.message + replacedIn(replaced) + (replaced.size > 0 ? `; ${loadAdvice}` : ""))
      : error;
  });
  note(target, () => {
    const models = found.map(({ model }) => model);
    const titles = found.flatMap(({ title = "" }) => (path.includes(title) ? title : []));
    const { written, computed } = namesInSource([...options.files], models);
    const fileNames = written.filter((name) => !name.endsWith(sep)).map(safeFileName);
    return { written: [...written, ...fileNames, ...titles], computed };
  });
  const needsSeed = seededFiles.has(path) || [...options.files].some((one) => seededFiles.has(basename(one)));
  const needs = { ...(needsBrowser ? { needsBrowser } : {}), ...(needsSeed ? { needsSeed } : {}) };
  for (const { model } of found) checkInitialStates(model.machine, file, options);
  const loader = replaced.size > 0 && { loader: { replace: [...replaced.keys()].sort() } };
  const replacements = [...replaced].map(([name, reason]) => `${name} is replaced by an inert stand-in: ${reason}`);
  if (wanted === "" && found.every(({ factory }) => factory === undefined))
    for (const name of uncalledFactories(result as Exports, readFileSync(path, "utf8")))
      replacements.push(`the machine that ${name} makes is left out: name it as ${file}#${name}`);
  return found.map((one) => ({
    ...one,
    path,
    text,
    replacements,
    isCompiled,
    files: [...options.files],
    from: { ...one.from, ...needs, ...loader },
  }));
}

/** Lists the exported functions that make a machine, and that their file does not call. */
function uncalledFactories(exports: Exports, text: string): string[] {
  const calls = new Set(Array.from(text.matchAll(/(?<!function\s+)\b([\w$]+)(?:<.*>)?\(/g), ([, name]) => name));
  return Object.keys(exports).filter(
    (name) =>
      typeof exports[name] === "function" && !calls.has(name) && /\bcreateMachine\)?\(/.test(String(exports[name])),
  );
}

/** Without this check, another machine of the file would pass in the place of one whose rules were never checked. */
function checkModelsLoaded(found: Exports, wanted: string, file: string, replaced: Attempt["replaced"]): void {
  for (const [name, value] of Object.entries(found)) {
    if ((wanted === "" || name === wanted) && isLostModel(value))
      throw new QuorateError(
        "CONFIG",
        `the machine of the model ${name} in ${file} did not load${replacedIn(replaced)}; ${loadAdvice}`,
      );
  }
}

/**
 * XState resolves `initial` only when it is first read, so a wrong name would otherwise fail in the middle of a
 * command.
 */
function checkInitialStates(machine: AnyStateMachine, file: string, { files = new Set(), cwd }: LoadOptions): void {
  for (const node of nodesBelow(machine.root)) {
    try {
      void node.initial;
    } catch (error) {
      const place = locateError(error, [...files], cwd);
      throw new QuorateError(
        "CONFIG",
        `${file} has an invalid machine: ${messageOf(error)}${place && ` (at ${place})`}`,
      );
    }
  }
}

/** Returns the existing files that a file imports by a relative path. */
function relativeImports(path: string, text: string): string[] {
  return [...text.matchAll(/(?:from|import|require)[\s(]*["'](\.[^"']+)["']/g)].flatMap(([, name = ""]) => {
    const base = resolve(dirname(path), name);
    const found = ["", ".ts", ".tsx", ".js", "/index.ts", "/index.js"].map((end) => base + end);
    return found.find((one) => existsSync(one) && statSync(one).isFile()) ?? [];
  });
}

/** Adds a file and its transitive relative imports. Node.js does not report which files it loads. */
function addImports(path: string, files: Set<string>): void {
  const real = realpathSync(path);
  if (files.has(real) || real.includes("node_modules")) return;
  files.add(real);
  if (javascript.has(extname(real)) || typescript.has(extname(real)))
    for (const next of relativeImports(real, readFileSync(real, "utf8"))) addImports(next, files);
}

/** The text includes the file's relative imports, because they may declare the constants that guards compare with. */
function textAround(path: string): string {
  const text = readFileSync(path, "utf8");
  const beside = relativeImports(path, text).map((file) => readFileSync(file, "utf8"));
  return [text, ...beside].join("\n");
}

/**
 * Exported machines come first, also those in an exported record. If there is none, the candidates are the machines
 * that the file does not export, or else its factories.
 */
async function pickAll(
  found: Exports,
  made: readonly AnyStateMachine[],
  options: FactoryOptions,
  file: string,
  wanted: string,
): Promise<FoundModel[]> {
  const entries = Object.entries(found).filter(([name]) => wanted === "" || name === wanted);
  // A model comes last, so that it replaces its bare machine.
  const exported = [
    ...entries.flatMap(([name, value]) => membersOf(name, value)),
    ...entries.filter(([, value]) => isMachine(value)).map(([name, value]) => use(name, value, file)),
    ...entries.filter(([, value]) => isModel(value)).map(([name, value]) => use(name, value, file)),
  ];
  const keyOf = ({ model, from }: FoundModel): unknown =>
    options.withEveryModel === true && isModel(found[from.name]) ? found[from.name] : model.machine;
  if (exported.length > 0) return [...new Map(exported.map((one) => [keyOf(one), one])).values()];
  const hidden = wanted === "" ? [...rootMachines(made).values()] : [];
  if (hidden.length > 0) return hidden.map((machine) => useHidden(machine, file));
  const fromFactories: FoundModel[] = [];
  for (const [name, value] of entries)
    fromFactories.push(...(await pickMade({ [name]: value }, [], file, options).then(Array.of<FoundModel>, () => [])));
  // Two functions of one file often make the same machine.
  const distinct = fromFactories.filter(
    ({ model }, at) => fromFactories.findIndex((other) => isSameChart(other.model.machine, model.machine)) === at,
  );
  return distinct.length > 0 ? distinct : [await pick(found, made, options, file, wanted)];
}

function isSameChart(a: AnyStateMachine, b: AnyStateMachine): boolean {
  return a.id === b.id && String(Object.keys(a.states)) === String(Object.keys(b.states));
}

/** Returns the machines in an exported object, such as `{ door, lamp }` or the `module.exports` of a CommonJS file. */
function membersOf(name: string, value: unknown): FoundModel[] {
  if (typeof value !== "object" || value === null || isMachine(value) || isModel(value)) return [];
  // An actor keeps its machine in `logic`.
  if ("sessionId" in value) return [];
  return Object.entries(Object.getOwnPropertyDescriptors(value)).flatMap(([key, { value: machine }]) => {
    if (!isMachine(machine)) return [];
    const { from } = useMade(machine, name, `${name === "default" ? "make" : name}[${JSON.stringify(key)}]`);
    const model = defineModel(machine, { name: machine.id === anonymous ? key : machine.id });
    return [{ model, from: { ...from, as: `${from.as}Machine` } }];
  });
}

/** Returns, by id, the machines that no other one uses as a child actor. */
function rootMachines(made: readonly AnyStateMachine[]): Map<string, AnyStateMachine> {
  const children = new Set(made.flatMap((machine) => Object.values(machine.implementations.actors as Exports)));
  return new Map(made.filter((machine) => !children.has(machine)).map((machine) => [machine.id, machine]));
}

async function pick(
  found: Exports,
  made: readonly AnyStateMachine[],
  options: FactoryOptions,
  file: string,
  wanted: string,
): Promise<FoundModel> {
  const usable = Object.entries(found).filter(([, value]) => isModel(value) || isMachine(value));
  const list = usable.map(([name]) => name).join(", ");
  if (typeof found[wanted] === "function") return pickMade({ [wanted]: found[wanted] }, [], file, options);
  if (wanted !== "" && wanted in found) return use(wanted, found[wanted], file);
  if (wanted !== "") {
    const hidden = made.findLast(({ id }) => id === wanted);
    if (hidden !== undefined) return useHidden(hidden, file);
    throw new UsageError(`${file} exports no ${wanted}${list === "" ? "" : `; there are ${list}`}`);
  }
  const models = usable.filter(([, value]) => isModel(value));
  const [first, ...others] = models.length > 0 ? models : usable;
  if (first === undefined) return pickMade(found, made, file, options);
  const distinct = others.filter(([, value]) => value !== first[1]);
  if (distinct.length > 0)
    throw new UsageError(`${file} exports several: choose one, as in ${file}#${first[0]} (there are ${list})`);
  return use(first[0], first[1], file);
}

/** Finds a machine that a function or a class of the file creates, or one that the file does not export. */
async function pickMade(
  found: Exports,
  made: readonly AnyStateMachine[],
  file: string,
  options: FactoryOptions,
): Promise<FoundModel> {
  const own = rootMachines(made);
  const [hidden, ...others] = own.values();
  if (others.length > 0)
    throw new UsageError(
      `${file} has several: choose one, as in ${file}#${[...own.keys()][0] ?? ""} (there are ${[...own.keys()].join(", ")})`,
    );
  if (hidden !== undefined) return useHidden(hidden, file);
  for (const [name, value] of Object.entries(found)) {
    if (typeof value !== "function") continue;
    const called = name === "default" ? "make" : name;
    const isClass = /^class\b/.test(String(value));
    const make = (...args: unknown[]): unknown =>
      isClass ? Reflect.construct(value, args) : (value as (...all: unknown[]) => unknown)(...args);
    const typed = parametersOf(options.path, name);
    const first = await callFor(make, value.length, `${isClass ? "new " : ""}${called}`, options, typed);
    if (first?.machine !== undefined) return { ...useFactory(first.machine, name, first, file), factory: value };
    // An object may make its machine only when it is asked to.
    const { result: object, code = "" } = first ?? {};
    const methods =
      typeof object !== "object" || object === null ? [] : Object.getOwnPropertyNames(Object.getPrototypeOf(object));
    for (const method of methods.filter((one) => /machine|chart/i.test(one))) {
      const run = (object as Record<string, unknown>)[method];
      if (typeof run !== "function") continue;
      const second = await callFor(
        (...args) => run.apply(object, args) as unknown,
        run.length,
        `(${code}).${method}`,
        options,
        parametersOf(options.path, name, method),
      );
      if (second?.machine !== undefined) return { ...useFactory(second.machine, name, second, file), factory: value };
    }
  }
  const names = Object.keys(found).join(", ");
  const advice = Object.values(found).some((value) => typeof value === "function")
    ? ". No function made one from guessed arguments: call your factory, and export its result"
    : "";
  throw new UsageError(
    `${file} exports no XState 5 machine and no model${names === "" ? "" : ` (it exports ${names})`}${advice}`,
  );
}

interface Called {
  readonly machine: AnyStateMachine | undefined;
  readonly result: unknown;
  /** The source text of the call, and of an expression that yields its machine. */
  readonly text: string;
  readonly code: string;
  /** Whether the call read the clock or drew a random number. */
  readonly needsSeed: boolean;
  /** Whether the machine's id contains one of the guessed arguments. */
  readonly isIdGuessed: boolean;
}

/**
 * Calls a possible factory. The result is undefined if the call throws, because it is no factory or its arguments
 * cannot be guessed.
 */
async function callFor(
  make: (...args: unknown[]) => unknown,
  count: number,
  name: string,
  { path, willRun }: FactoryOptions,
  parameters: Declared | undefined,
): Promise<Called | undefined> {
  try {
    const args = guessArguments(make, count, willRun, parameters);
    let needsSeed = false;
    const call = (): Promise<unknown[]> =>
      seeded(
        async () => [make(...args)],
        () => (needsSeed = true),
      );
    const { machines, result: called } = await machinesMade(call, path);
    const [result] = called as unknown[];
    const text = `${name}(${args.map((arg) => literal(arg)).join(", ")})`;
    const machine = isMachine(result) ? result : machines.at(-1);
    const code =
      machine === undefined || machine === result
        ? text
        : `await machineIn(() => ${text}, ${JSON.stringify(machine.id)})`;
    const id = machine?.id ?? "";
    const isIdGuessed = hasPartOf(id, args) && !readFileSync(path, "utf8").split(/["'`]/).includes(id);
    return { machine, result, text, code, needsSeed, isIdGuessed };
  } catch {
    return undefined;
  }
}

/** Whether `text` contains one of the strings or numbers in `value`. */
function hasPartOf(text: string, value: unknown): boolean {
  if (typeof value === "object" && value !== null) return Object.values(value).some((one) => hasPartOf(text, one));
  return (typeof value === "number" || (typeof value === "string" && value !== "")) && text.includes(String(value));
}

/** Returns the name of an export, or that of its file for the default export. */
function titleOf(name: string, file: string): string {
  return name === "default" ? basename(file).replace(/\..*$/, "") : name;
}

function useMade(machine: AnyStateMachine, name: string, made: string): FoundModel {
  return { model: defineModel(machine), from: { name, isModel: false, as: nameFor(machine), made } };
}

function useFactory(
  machine: AnyStateMachine,
  name: string,
  { text, code, needsSeed, isIdGuessed }: Called,
  file: string,
): FoundModel {
  const call = text.replaceAll(/\s+/g, " ");
  const made = needsSeed ? `await seeded(async () => ${code})` : code;
  const notice = `the machine comes from a factory, with guessed arguments: ${call}. To choose them, export the machine that it returns`;
  const title = (isIdGuessed || machine.id === anonymous) && { title: titleOf(name, file) };
  return { ...useMade(machine, name, made), ...title, ...(/\([^()]/.test(call) && { notice }) };
}

function nameFor({ id }: AnyStateMachine): string {
  const name = id.replaceAll(/[^A-Za-z0-9]+(.)?/g, (_, next: string | undefined) => (next ?? "").toUpperCase());
  return /^[A-Za-z]/.test(name) ? name : "machine";
}

function useHidden(machine: AnyStateMachine, file: string): FoundModel {
  const made = `await machineIn(() => import(${placeOfPath}), ${JSON.stringify(machine.id)})`;
  const from = { name: basename(file), isModel: false, as: nameFor(machine), made };
  return { model: defineModel(machine), from, ...(machine.id === anonymous && { title: titleOf("default", file) }) };
}

function use(name: string, value: unknown, file: string): FoundModel {
  const called = (id: string): string => (id === anonymous ? titleOf(name, file) : id);
  if (isModel(value))
    return { model: { ...value, name: called(value.name) }, from: { name, isModel: !hasOnlyRules(value) } };
  if (isMachine(value))
    return { model: defineModel(value, { name: called(value.id) }), from: { name, isModel: false } };
  throw new UsageError(`${name} in ${file} is neither an XState 5 machine nor a model of one`);
}

/** Returns a sentence that follows an error, or an empty string if no import was replaced. */
function replacedIn(replaced: Attempt["replaced"]): string {
  const list = [...replaced].map(([name, reason]) => `${name} (${reason})`).join(", ");
  return list && `. Stand-ins had replaced ${list}`;
}

const loadAdvice =
  "if the machine's file has code that cannot run here, as for a browser, move that code into an action, or into " +
  "a module of its own: an import that throws is replaced by a stand-in";

/** Whether an error of a load needs a correction, wherever the code runs. */
function isMistake(error: unknown): boolean {
  const { name, code, loc } = (error ?? {}) as Partial<NodeJS.ErrnoException> & { readonly loc?: unknown };
  return (
    name === "SyntaxError" ||
    code === "MODULE_NOT_FOUND" ||
    code === "INVALID_ARGUMENT" ||
    loc !== undefined ||
    isInvalidChart(error)
  );
}

/** Node.js runs plain JavaScript if it can. Everything else goes through the loader. */
async function importFile(path: string, file: string, options: LoadOptions, attempt: Attempt): Promise<Exports> {
  const { files = new Set<string>(), conditions, willRun, isAgain, isSecond, cwd } = options;
  if (isSecond !== true && javascript.has(extname(path)) && !textAround(path).includes("import.meta.env")) {
    const query = [attempt.needsBrowser ? "browser" : "", isAgain === true ? "again" : ""].join("");
    const url = `${pathToFileURL(path).href}${query === "" ? "" : `?${query}`}`;
    // oxlint-disable-next-line layers/imports -- the user's file
    const found = (await import(/* @vite-ignore */ url).catch(() => undefined)) as Exports | undefined;
    if (found !== undefined) return found;
  }
  attempt.isCompiled = true;
  try {
    // vitest loads the written tests in the mode "test".
    const mode = willRun === true ? "test" : "development";
    // A file that only passes a machine on must not lose it to a stand-in.
    const load = /\bcreateMachine\b/.test(readFileSync(path, "utf8")) ? importWatched : importModule;
    return await load(path, { conditions, files, mode, replaced: attempt.replaced });
  } catch (error) {
    const message = stripVTControlCharacters(withoutSecretData(messageOf(error)))
      .replace(/\nRequire stack:.*/s, "")
      .trim();
    const place = locateError(error, [...files], cwd);
    throw new QuorateError(
      "CONFIG",
      [
        `${file} threw while it was loaded: ${message}${place && ` (at ${place})`}${replacedIn(attempt.replaced)}`,
        ...unsetVariables(path, [...files]),
        ...(isMistake(error) ? [] : [loadAdvice]),
      ].join("; "),
    );
  }
}
