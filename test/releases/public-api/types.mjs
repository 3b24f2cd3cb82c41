/**
 * The declarations of a package as paths. A path begins at an export, and each step leads into its type:
 * `.name` a member, `(0)` a parameter, `()` a result, `<0>` a type argument, `[]` an element, `=x` a literal or a primitive type.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { API, SignatureKind, SymbolFlags, TypeFlags } from "typescript/sync";

const primitive = TypeFlags.String | TypeFlags.Number | TypeFlags.BigInt | TypeFlags.Null | TypeFlags.Void;
/** Types that the package does not export are listed down to this many steps. */
const maxSteps = 5;
/** Generic methods make new types without end, so the search for inputs has a limit too. */
const maxInputSteps = 11;

/** Calls `use` with `list()`, which gives all paths, `roots`, `optionalInputs()` and `unexported()`. */
export function withTypes({ dir, entries }, use) {
  const [file, config] = [join(dir, "entries.ts"), join(dir, "tsconfig.json")];
  const source = entries.map((entry, at) => `import * as entry${at} from "${entry}";\n`).join("");
  writeFileSync(file, source);
  const api = new API({ cwd: dir });
  try {
    const { checker } = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    const roots = new Map();
    const symbols = new Set();
    for (const entry of entries) {
      const module = checker.getSymbolAtPosition(file, source.indexOf(`"${entry}"`) + 1);
      for (const exported of module === undefined ? [] : checker.getExportsOfModule(module)) {
        const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
        symbols.add(symbol);
        const name = `${entry} ${exported.name}`;
        if (symbol.flags & SymbolFlags.Type) roots.set(`type ${name}`, checker.getDeclaredTypeOfSymbol(symbol));
        if (symbol.flags & SymbolFlags.Value) roots.set(`value ${name}`, checker.getTypeOfSymbol(symbol));
      }
    }
    const stepsOf = stepper(checker);
    return use({
      list: () => pathsOf(roots, stepsOf),
      roots: [...roots.keys()],
      optionalInputs: () => optionalInputs(roots, stepsOf, checker),
      unexported: () => unexported(roots, symbols, stepsOf, checker),
    });
  } finally {
    api.close();
  }
}

function pathsOf(roots, stepsOf) {
  const exported = new Set([...roots].filter(([name]) => name.startsWith("type ")).map(([, type]) => nameOf(type)));
  exported.delete(undefined);
  const below = (path, type, above) => {
    const isListedElsewhere = above.length > 0 && exported.has(nameOf(type));
    if (type === undefined || isListedElsewhere || above.includes(type) || above.length === maxSteps) return [path];
    const paths = stepsOf(type, exported).flatMap(([step, next]) => below(`${path} ${step}`, next, [...above, type]));
    return paths.length === 0 ? [path] : paths;
  };
  const firstNames = new Map([...roots].toReversed().map(([name, type]) => [type, name]));
  // What several entries export is listed in full under the first of them.
  return [...roots].flatMap(([name, type]) => (firstNames.get(type) === name ? below(name, type, []) : [name]));
}

/**
 * Lists the optional members that programs pass to the package and never get from it, each with its shortest path, and
 * with whether it takes `undefined` under `exactOptionalPropertyTypes`.
 */
function optionalInputs(roots, stepsOf, checker) {
  const [inputs, outputs] = [0, 1].map(() => ({ types: new Set(), members: new Map() }));
  const queue = [...roots]
    .filter(([name]) => name.startsWith("value "))
    .map(([name, type]) => [name, type, outputs, 0]);
  for (const [path, type, side, depth] of queue) {
    if (type === undefined || side.types.has(type) || depth === maxInputSteps) continue;
    side.types.add(type);
    for (const [step, next, member] of stepsOf(type)) {
      // A callback takes no options, and a test cluster returns `clientOptions` only to have them passed on.
      if ((side === inputs && step.startsWith("(")) || step === ".clientOptions") continue;
      queue.push([`${path} ${step}`, next, /^\(\d/.test(step) ? inputs : side, depth + 1]);
      if (member === undefined || !(member.flags & SymbolFlags.Optional)) continue;
      const place = member.declarations.map((node) => `${node.path}:${node.index}`).join();
      if (!side.members.has(place)) side.members.set(place, { path: `${path} ${step}`, type: next });
    }
  }
  const explicit = checker.getUndefinedType();
  const takesUndefined = (type) =>
    type.isUnionType()
      ? type.getTypes().includes(explicit)
      : type === explicit || (type.flags & (TypeFlags.Any | TypeFlags.Unknown)) !== 0;
  return [...inputs.members]
    .filter(([place]) => !outputs.members.has(place))
    .map(([, { path, type }]) => ({ path, takesUndefined: takesUndefined(type) }));
}

/**
 * Lists the named types that a program can reach, but no entry exports. TypeScript cannot write the declaration of a
 * value for which it has inferred such a type.
 */
function unexported(roots, symbols, stepsOf, checker) {
  const named = SymbolFlags.Interface | SymbolFlags.Class | SymbolFlags.TypeAlias;
  const found = new Map();
  const paths = new Map([...roots].map(([path, type]) => [type, path]));
  for (const [type, path] of paths) {
    const reach = (next, step = "") => next === undefined || paths.has(next) || paths.set(next, path + step);
    const symbol = nameOf(type);
    for (const argument of type.getAliasTypeArguments() ?? []) reach(argument);
    if (type.isTypeReference()) for (const argument of checker.getTypeArguments(type)) reach(argument);
    if (symbol !== undefined && symbol.flags & named && isOwn(symbol)) {
      if (!symbols.has(symbol) && !found.has(symbol))
        found.set(symbol, `${symbol.name} of ${symbol.declarations[0].path.split("/dist/").at(-1)}, in ${path}`);
      // Generic methods make new types without end, so only the declaration of a generic type is followed.
      const declared = checker.getDeclaredTypeOfSymbol(symbol);
      reach(declared);
      if (declared !== type && !path.match(/^value \S+ \S+$/)) continue;
    }
    if (type.isUnionType() || type.isIntersectionType()) for (const part of type.getTypes()) reach(part);
    else for (const [step, next] of stepsOf(type)) reach(next, ` ${step}`);
  }
  return [...found.values()];
}

const nameOf = (type) => type?.getAliasSymbol() ?? type?.getSymbol();
const isOwn = (symbol) => !symbol.declarations.some(({ path }) => /\/node_modules\/(?!quorate\/)/.test(path));

/** Returns a function from a type to its steps, each with the type that it leads to. Alternatives whose name is in `omitted` are left out. */
function stepper(checker) {
  const known = new Map();
  const stepsOf = (type, omitted) => {
    if (type.isUnionType() || type.isIntersectionType())
      return type.getTypes().flatMap((one) => (omitted?.has(nameOf(one)) ? [] : stepsOf(one, omitted)));
    if (!known.has(type)) known.set(type, ownSteps(type));
    return known.get(type);
  };
  const ownSteps = (type) => {
    if (type.isLiteralType() || type.flags & primitive)
      return [[`=${checker.typeToString(type).replaceAll(" ", "_")}`]];
    if (type.isTypeParameter())
      return [checker.getConstraintOfTypeParameter(type) ?? []].flat().flatMap((bound) => stepsOf(bound));
    if (!type.isObjectType()) return [];
    const typeArguments = () => (type.isTypeReference() ? checker.getTypeArguments(type) : []);
    if (checker.isArrayType(type) || checker.isTupleType(type))
      return typeArguments().map((element) => ["[]", element]);
    const symbol = type.getSymbol();
    // A mapped type such as Partial<T> is declared by TypeScript, but its members are ours.
    if (symbol !== undefined && symbol.name !== "__type" && !isOwn(symbol))
      return typeArguments().map((argument, at) => [`<${at}>`, argument]);
    const members = checker.getPropertiesOfType(type).filter((member) => isOwn(member) && !member.name.includes("#"));
    const signatures = [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) =>
      checker.getSignaturesOfType(type, kind),
    );
    return [
      // The name of a member whose key is a symbol ends with a number that differs from run to run.
      ...members.map((member) => [
        `.${member.name.replace(/^__(@\w+)@\d+$/, "$1")}`,
        checker.getTypeOfSymbol(member),
        member,
      ]),
      ...checker.getIndexInfosOfType(type).map(({ valueType }) => ["[]", valueType]),
      ...signatures.flatMap((signature) => [
        ...signature.getParameters().map((parameter, at) => [`(${at})`, checker.getTypeOfSymbol(parameter)]),
        ["()", checker.getReturnTypeOfSignature(signature)],
      ]),
    ];
  };
  return stepsOf;
}
