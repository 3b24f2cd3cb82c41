/** Prints the part of a generated file that imports the machine, for each test runner. */
import { coverageEntry } from "./package-names.ts";
import { hasFixedLocale } from "../engine/freeze.ts";
import { keyLiteral, literal } from "../engine/values.ts";

export const runners = ["vitest", "jest", "node:test"] as const;
export type Runner = (typeof runners)[number];

/** Describes how a generated file imports its machine or model. */
export interface Source {
  /** The import specifier, as it appears in the generated file. */
  readonly path: string;
  /** The name of the export. */
  readonly name: string;
  readonly isModel: boolean;
  /** The local name of the machine in the generated file, if it differs from the export's name. */
  readonly as?: string | undefined;
  /** An expression that creates the machine. It is needed if the export is a factory, or if the machine is not exported. */
  readonly made?: string | undefined;
  /** If true, the generated file imports the browser stubs before the machine. */
  readonly needsBrowser?: boolean | undefined;
  /** If true, the generated file imports the machine through `seeded`, because its module reads the clock or random numbers. */
  readonly needsSeed?: boolean | undefined;
  /** If given, the generated file loads the machine with `importSource` and these options. */
  readonly loader?:
    | {
        readonly replace?: readonly string[] | undefined;
        readonly conditions?: readonly string[] | undefined;
        readonly blockSideEffects?: boolean | undefined;
      }
    | undefined;
  /** If true, a file for Jest uses `require`, because the project compiles no `import`. */
  readonly isCommonJs?: boolean | undefined;
  /** If true, the generated file is TypeScript, and has the annotations that a strict type check needs. */
  readonly isTyped?: boolean | undefined;
  /** The names that lead from the imported machine to the child machine under test. */
  readonly child?: readonly string[] | undefined;
}

/** The placeholder for the import specifier in `Source.made`. */
export const placeOfPath = "@PATH@";

/** The names that these lines may declare or import. */
export const importedNames = "describe it beforeAll expect machineIn seeded fixLocale importSource untyped".split(" ");

/** Loading can take much longer than the 5 s that Jest gives a hook. */
const loadTimeout = "600_000";

/** Jest has no top-level `await` in CommonJS, so a machine that needs one is loaded in a hook. */
export function loadsInHook({ loader, needsSeed, made }: Source, runner: Runner | undefined): boolean {
  return runner === "jest" && (loader !== undefined || needsSeed === true || made?.includes("await ") === true);
}

/**
 * Prints the imports of a file, and the statement that binds the machine or model to `local`.
 * @param runtime the names that the file needs of this package
 * @param runner undefined for a file that is no test
 * @param model the expression for the file's `model`. It is printed here only if `loadsInHook`.
 */
export function importsOf(
  from: Source,
  wanted: string,
  runtime: readonly string[],
  runner?: Runner,
  model?: string,
): string[] {
  const { name, needsBrowser, needsSeed = false, loader, isCommonJs = false, isTyped = false } = from;
  const made = isTyped ? withoutTypes(from) : from.made;
  // The exports of `importSource` have no types, and `testModel` gives a model its type again.
  const isRetyped = isTyped && from.isModel && loader !== undefined;
  const inHook = loadsInHook(from, runner);
  const local = (inHook && from.isModel) || isRetyped ? "loaded" : wanted;
  const path = JSON.stringify(from.path);
  const bound = made === undefined ? local : name === "default" ? "make" : name;
  const pair = (separator: string): string =>
    `{ ${bound === name ? name : `${keyLiteral(name)}${separator}${bound}`} }`;
  const isSeeded = needsSeed || made?.includes("seeded(") === true;
  const isFixed = isSeeded && hasFixedLocale();
  const used = [
    ...runtime,
    ...(made === from.made ? [] : ["untyped"]),
    ...(isTyped && from.isModel && (inHook || isRetyped) ? ["testModel"] : []),
    ...(loader === undefined ? [] : ["importSource"]),
    ...(made?.includes("machineIn") === true ? ["machineIn"] : []),
    ...(isSeeded ? ["seeded"] : []),
    ...(isFixed ? ["fixLocale"] : []),
  ];
  const ofRunner = [...(inHook ? ["beforeAll"] : []), "describe", ...(inHook && loader ? ["expect"] : []), "it"];
  const importing = (names: readonly string[], module: string): string =>
    isCommonJs
      ? `const { ${names.join(", ")} } = require("${module}");`
      : `import { ${names.join(", ")} } from "${module}";`;
  const imports = [
    ...(needsBrowser === true
      ? [isCommonJs ? `require("${coverageEntry}/browser");` : `import "${coverageEntry}/browser";`]
      : []),
    importing(used.sort(), coverageEntry),
    ...(runner === undefined ? [] : [importing(ofRunner, runner === "jest" ? "@jest/globals" : runner)]),
  ];
  const parent = runner === "jest" ? "String(expect.getState().testPath)" : "import.meta.url";
  const options = Object.keys(loader ?? {}).length === 0 ? "" : `, ${literal(loader)}`;
  const call = loader === undefined ? `import(${path})` : `importSource(${path}, ${parent}${options})`;
  const dynamic = needsSeed ? `seeded(() => ${call})` : call;
  const statements =
    made === undefined ? [] : [`const ${local} = ${made.replace(`import(${placeOfPath})`, () => dynamic)};`];
  const isHidden = made?.includes(placeOfPath) === true;
  const isAwaited = !isHidden && (needsSeed || loader !== undefined);
  if (!isHidden && !isAwaited) imports.push(`import ${name === "default" ? bound : pair(" as ")} from ${path};`);
  if (isFixed) imports.push("", "fixLocale();");
  const awaited = isAwaited ? [`const ${pair(": ")} = await ${dynamic};`] : [];
  const definition = model ?? (isTyped ? `testModel(${local})` : local);
  if (isRetyped && !inHook) statements.push(`const model = ${definition};`);
  if (!inHook) return [...imports, ...[...awaited, ...statements].flatMap((line) => ["", line])];
  const body = [...awaited, ...statements, `model = ${definition};`].map((line) => line.replaceAll(/^/gm, "  "));
  const declaration = `let model${isTyped ? ": ReturnType<typeof testModel>" : ""};`;
  return [...imports, "", declaration, "beforeAll(async () => {", ...body, `}, ${loadTimeout});`];
}

/** Returns `made` with a factory that takes any arguments, because guessed ones seldom have the declared types. */
function withoutTypes({ made, name }: Source): string | undefined {
  if (made === undefined || made.includes(placeOfPath)) return made;
  const factory = name === "default" ? "make" : name;
  const call = new RegExp(String.raw`(new )?(?<![\w$])${factory.replaceAll(/\W/g, "\\$&")}(?=[([])`);
  // With `noUncheckedIndexedAccess`, a method of the untyped result may be undefined.
  const optional = made.replace(/(?<=\)\.[\w$]*(?:machine|chart)[\w$]*)\(/i, "?.(");
  return optional.replace(call, (_, isNew) => (isNew ? `new (untyped(${factory}))` : `untyped(${factory})`));
}
