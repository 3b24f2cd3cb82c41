/**
 * Resolves the variables of a project's files by scope and by import. A binding is a text that is the same wherever its
 * variable is used. eslint-scope does not fit, because it knows neither TypeScript's declarations nor other files.
 */
import { isBuiltin } from "node:module";
import { attempt } from "../engine/recording-proxy.ts";
import { nodesOfFile, type SourceFile } from "../infer/source-file.ts";
import { childrenOf, nameOf, namesAlong, type Syntax } from "../engine/syntax.ts";
import { openSource } from "./source-files.ts";

export type Identifier = Extract<Syntax, { type: "Identifier" }>;

/** An export of another module. The name `*` stands for the whole module. */
interface Import {
  readonly from: string;
  readonly name: string;
}

interface Declaration {
  readonly scope: Syntax;
  readonly imported?: Import | undefined;
}

export interface Module {
  readonly path: string;
  readonly source: SourceFile;
  /** The tree is undefined if the file cannot be parsed. */
  readonly tree: Syntax | undefined;
  readonly scopes: Scopes;
}

const opensScope = /^(BlockStatement|For\w*Statement|SwitchStatement|CatchClause|StaticBlock|TSModuleBlock)$/;

export const isFunction = (node: Syntax): node is Extract<Syntax, { params: unknown }> =>
  /^(Arrow)?Function(Expression|Declaration)$/.test(node.type);

/** Lists the variables that a pattern declares, or that an assignment to it changes. */
export function targetsOf(node: Syntax | null | undefined): Identifier[] {
  if (node === null || node === undefined) return [];
  if (node.type === "Identifier") return [node];
  if (node.type === "Property") return targetsOf(node.value);
  if (node.type === "AssignmentPattern") return targetsOf(node.left);
  if (node.type === "MemberExpression") return targetsOf(node.object);
  const isWrapper = /Pattern$|^(RestElement|TSParameterProperty|(Chain|TS\w+)Expression)$/.test(node.type);
  return isWrapper ? childrenOf(node).flatMap(targetsOf) : [];
}

/** Returns the specifier of a `require` or of a dynamic `import`. */
export function requiredBy(node: Syntax | null | undefined): string | undefined {
  if (node?.type === "ImportExpression") return nameOf(node.source);
  const isRequire = node?.type === "CallExpression" && namesAlong(node.callee).at(-1) === "require";
  return isRequire ? nameOf(node.arguments[0]) : undefined;
}

/** The declarations of one file or function. */
export class Scopes {
  readonly #declarations = new Map<string, Declaration[]>();

  constructor(root: Syntax | undefined) {
    if (root !== undefined) this.#visit(root, root, root);
  }

  /** Returns the innermost declaration of a name at a position, or without one, that of the file's top level. */
  find(name: string, at?: number): Declaration | undefined {
    const holds = ({ scope }: Declaration): boolean =>
      at === undefined ? scope.type === "Program" : scope.start <= at && at < scope.end;
    const [innermost] = (this.#declarations.get(name) ?? [])
      .filter(holds)
      .sort((a, b) => b.scope.start - a.scope.start || a.scope.end - b.scope.end);
    return innermost;
  }

  #declare(pattern: Syntax | null | undefined, declaration: Declaration): void {
    for (const { name } of targetsOf(pattern))
      this.#declarations.set(name, [...(this.#declarations.get(name) ?? []), declaration]);
  }

  /** @param outer the function or file to which a `var` belongs */
  #visit(node: Syntax, block: Syntax, outer: Syntax): void {
    if (node.type === "ImportDeclaration")
      for (const one of node.specifiers) {
        const name = one.type === "ImportSpecifier" ? (nameOf(one.imported) ?? "") : "*";
        this.#declare(one.local, { scope: block, imported: { from: String(node.source.value), name } });
      }
    if (node.type === "VariableDeclaration")
      for (const { id, init } of node.declarations) {
        const imported = requiredBy(init) === "xstate" ? { from: "xstate", name: "*" } : undefined;
        this.#declare(id, { scope: node.kind === "var" ? outer : block, imported });
      }
    if ("id" in node && /^(Function|Class|TSEnum|TSModule)/.test(node.type))
      this.#declare(node.id, { scope: node.type.endsWith("Expression") ? node : block });
    if (node.type === "CatchClause") this.#declare(node.param, { scope: node });
    if (isFunction(node)) for (const one of node.params) this.#declare(one, { scope: node });
    const inner = isFunction(node) || opensScope.test(node.type) ? node : block;
    for (const child of childrenOf(node)) this.#visit(child, inner, isFunction(node) ? node : outer);
  }
}

/** Returns the last name of a path or specifier, as esbuild uses it in the variable of an import. */
export const stemOf = (path: string): string =>
  /[^\\/]*$/.exec(path.replace(/([\\/]index)?(\.[cm]?[jt]sx?)?$/, ""))?.[0].replaceAll(/\W/g, "_") ?? "";

export class Bindings {
  readonly modules: readonly Module[];
  readonly #imports = new Map<string, string[]>();

  constructor(files: readonly string[]) {
    const opened = new Map<string, SourceFile>();
    this.modules = files.map((path) => {
      const source = attempt(() => openSource(path, opened)) ?? { text: "" };
      const [tree] = nodesOfFile(source);
      return { path, source, tree, scopes: new Scopes(tree) };
    });
  }

  /**
   * Lists the bindings that a name can mean at a position. A whole module has its path as its binding, and an export of
   * XState has `xstate NAME`.
   */
  of(module: Module, name: string, at?: number): string[] {
    const found = module.scopes.find(name, at);
    if (found === undefined) return [`global ${name}`];
    const { scope, imported } = found;
    return imported ? this.imported(module, imported) : [`${module.path}:${scope.start}-${scope.end} ${name}`];
  }

  imported(module: Module, wanted: Import): string[] {
    const key = [module.path, wanted.from, wanted.name].join("\n");
    // The first entry ends a cycle of re-exports.
    if (!this.#imports.has(key)) this.#imports.set(key, []).set(key, [...new Set(this.#follow(module, wanted))]);
    return this.#imports.get(key) ?? [];
  }

  #follow(module: Module, { from, name }: Import): string[] {
    if (/^(quorate-)?xstate$/.test(from)) return [`xstate ${name}`];
    const source = isBuiltin(from) ? undefined : module.source.open?.(from);
    const target = this.modules.find((one) => one.source === source);
    if (target !== undefined) return this.#exported(target, name);
    // An alias that only a bundler knows can mean any file that has the name.
    const others = this.modules.filter(({ path, scopes }) => {
      const declared = scopes.find(name);
      return stemOf(path) === stemOf(from) || (declared !== undefined && declared.imported === undefined);
    });
    return [`${from} ${name}`, ...(isBuiltin(from) ? [] : others.flatMap((one) => this.#exported(one, name)))];
  }

  #exported(module: Module, name: string): string[] {
    const statements = module.tree === undefined ? [] : childrenOf(module.tree);
    const isCommonJs = !statements.some(({ type }) => type.startsWith("Export"));
    if (name === "*" || name === "default" || isCommonJs) return [module.path];
    return statements.flatMap((node) => {
      if (node.type !== "ExportAllDeclaration" && node.type !== "ExportNamedDeclaration") return [];
      const from = nameOf(node.source);
      const resolve = (inner = ""): string[] =>
        from === undefined ? this.of(module, inner) : this.imported(module, { from, name: inner });
      if (node.type === "ExportAllDeclaration")
        return !node.exported ? resolve(name) : nameOf(node.exported) === name ? resolve("*") : [];
      const { declaration, specifiers } = node;
      const declared = declaration?.type === "VariableDeclaration" ? declaration.declarations : [declaration];
      if (declared.some((one) => targetsOf(one?.id).some((id) => id.name === name))) return resolve(name);
      return specifiers.flatMap(({ exported, local }) => (nameOf(exported) === name ? resolve(nameOf(local)) : []));
    });
  }
}
