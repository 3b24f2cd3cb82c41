/** Opens a project with its own TypeScript. Versions 5 and 6 run in this process, and version 7 is a program. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { attempt } from "../../engine/recording-proxy.ts";

/** These interfaces have what the versions share. Their own types are not imported, because any may be installed. */
export interface Type {
  readonly flags: number;
  readonly objectFlags?: number;
  readonly value?: unknown;
  readonly texts?: readonly string[];
  /** Version 7 has a method for the parts of a union, and the others have a field. */
  readonly types?: readonly Type[];
  getTypes?(): readonly Type[];
  getSymbol(): TypeSymbol | undefined;
}

export interface TypeSymbol {
  readonly name: string;
  readonly flags: number;
  readonly declarations?: readonly unknown[];
}

interface Signature {
  getParameters(): readonly TypeSymbol[];
}

export interface TreeNode {
  readonly pos: number;
  readonly end: number;
  readonly arguments?: readonly TreeNode[];
  forEachChild<T>(visit: (child: TreeNode) => T | undefined): T | undefined;
}

export interface Checker {
  getTypeAtLocation(node: TreeNode): Type | undefined;
  getSymbolAtLocation(node: TreeNode): TypeSymbol | undefined;
  getExportsOfModule(module: TypeSymbol): readonly TypeSymbol[];
  getTypeOfSymbol(symbol: TypeSymbol): Type;
  getPropertiesOfType(type: Type): readonly TypeSymbol[];
  getTypeArguments(type: Type): readonly Type[];
  getIndexInfosOfType(
    type: Type,
  ): readonly { readonly keyType: Type; readonly type?: Type; readonly valueType?: Type }[];
  /** The kind is 0 for calls, and 1 for constructors. */
  getSignaturesOfType(type: Type, kind: number): readonly Signature[];
  getReturnTypeOfSignature(signature: Signature): Type;
  getBaseConstraintOfType(type: Type): Type | undefined;
  isArrayType(type: Type): boolean;
  isTupleType(type: Type): boolean;
  typeToString(type: Type): string;
}

type Flags = Readonly<Record<string, number>>;

export interface Program {
  readonly checker: Checker;
  /** The values of the flags differ between the versions. */
  readonly flags: { readonly TypeFlags: Flags; readonly SymbolFlags: Flags; readonly ObjectFlags: Flags };
  readonly treeOf: (file: string) => TreeNode | undefined;
}

export interface TypeScript {
  /** Lists the files that a tsconfig.json includes. */
  readonly filesOf: (config: string) => readonly string[];
  /** Opens the program of a tsconfig.json. It reuses the files that an earlier one has parsed. */
  readonly open: (config: string) => Program;
}

type Parsed = { readonly fileNames: readonly string[]; readonly options: object } | undefined;
type Trees = { getSourceFile(file: string): TreeNode | undefined };
type Host = { getSourceFile: (file: string, ...rest: unknown[]) => unknown };

type Classic = Program["flags"] & {
  readonly sys: object;
  getParsedCommandLineOfConfigFile(path: string, options: object, host: object): Parsed;
  createCompilerHost(options: object): Host;
  createProgram(files: readonly string[], options: object, host: Host): Trees & { getTypeChecker(): Checker };
};

type Snapshot = { getProjects(): readonly { configFileName?: string; checker: Checker; program: Trees }[] };

type Native = Program["flags"] & {
  readonly API: new (options: object) => {
    parseConfigFile(path: string): Parsed;
    createSnapshot?(params: object): Snapshot;
    /** This is the name in version 7.0. */
    updateSnapshot(params: object): Snapshot;
  };
};

function classic(ts: Classic): TypeScript {
  const parse = (config: string): Parsed =>
    ts.getParsedCommandLineOfConfigFile(
      config,
      {},
      { ...ts.sys, onUnRecoverableConfigFileDiagnostic: () => undefined },
    );
  const trees = new Map<string, unknown>();
  const open = (config: string): Program => {
    const { fileNames = [], options = {} } = parse(config) ?? {};
    const host = ts.createCompilerHost(options);
    const getSourceFile: Host["getSourceFile"] = (file, ...rest) =>
      (trees.has(file) ? trees : trees.set(file, host.getSourceFile(file, ...rest))).get(file);
    // The value 1 leaves out the comments of documentation, which take a third of the time.
    const program = ts.createProgram(fileNames, options, { ...host, getSourceFile, jsDocParsingMode: 1 } as Host);
    return { checker: program.getTypeChecker(), flags: ts, treeOf: (file) => program.getSourceFile(file) };
  };
  return { filesOf: (config) => parse(config)?.fileNames ?? [], open };
}

function native(ts: Native, cwd: string): TypeScript {
  // The client ends its process together with this one.
  const api = new ts.API({ cwd });
  const open = (config: string): Program => {
    const params = { openProjects: [config] };
    const projects = (api.createSnapshot?.(params) ?? api.updateSnapshot(params)).getProjects();
    const project = projects.find(({ configFileName }) => join(configFileName ?? "") === config);
    if (project === undefined) throw new Error("it has opened no project");
    return { checker: project.checker, flags: ts, treeOf: (file) => project.program.getSourceFile(file) };
  };
  return { filesOf: (config) => api.parseConfigFile(config)?.fileNames ?? [], open };
}

/** Returns the manifest of the package that a file imports as `typescript`, or else of the one beside Quorate. */
export function manifestFor(file: string): string | undefined {
  const from = (importer: string): string | undefined =>
    attempt(() => createRequire(importer).resolve("typescript/package.json"));
  return from(file) ?? from(import.meta.url);
}

/** @throws Error if the version is too old, or does not start */
export function loadTypeScript(manifest: string): TypeScript {
  const require = createRequire(manifest);
  const { version, exports } = require(manifest) as { readonly version: string; readonly exports?: object };
  const major = Number.parseInt(version, 10);
  if (major < 5) throw new Error(`its version is ${version}, and 5 is the oldest that is read`);
  if (major < 7) return classic(require(dirname(manifest)) as Classic);
  const entry = Object.hasOwn(exports ?? {}, "./sync") ? "typescript/sync" : "typescript/unstable/sync";
  return native(require(entry) as Native, dirname(manifest));
}

/** Opens only `files`, under a configuration that extends the project's own. */
export function openFiles(ts: TypeScript, own: string | undefined, files: readonly string[], more: object): Program {
  const compilerOptions = {
    // Without these, `null` and `undefined` vanish from unions.
    ...{ strict: true, strictNullChecks: true, exactOptionalPropertyTypes: false },
    // Imports resolve as they do for the loader.
    ...{ target: "esnext", module: "esnext", moduleResolution: "bundler", allowImportingTsExtensions: true },
    ...{ jsx: "preserve", resolveJsonModule: true, types: [], noEmit: true, ...more },
  };
  const folder = mkdtempSync(join(tmpdir(), "quorate-types-"));
  try {
    const config = join(folder, "tsconfig.json");
    writeFileSync(config, JSON.stringify({ extends: own, compilerOptions, files, include: [] }));
    return ts.open(config);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
