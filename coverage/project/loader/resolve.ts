/** Finds the file that an import means. It runs in the compiler's thread. */
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { type BuildContext, context, type PluginBuild } from "esbuild";
import { foldersAbove, tsconfigsAround } from "../folders.ts";
import { type Alias, guessedPaths, viteAliases, withAlias } from "./aliases.ts";

/** The last endings are those of React Native, for a module that has one file for each platform. */
const resolveExtensions = ["", ".web", ".native", ".ios"].flatMap((platform) =>
  [".ts", ".tsx", ".mts", ".js", ".jsx", ".mjs", ".cjs", ".cts", ".json"].map((end) => platform + end),
);

export class Resolver {
  readonly #conditions: readonly string[];
  readonly #builds = new Map<string, Promise<PluginBuild | undefined>>();
  readonly #contexts: BuildContext[] = [];
  readonly #aliases = new Map<string, readonly Alias[]>();

  constructor(conditions: readonly string[]) {
    this.#conditions = conditions;
  }

  /** Returns the real path of the file that `name` means in a file of `folder`, or null. */
  async find(name: string, folder: string): Promise<string | null> {
    const found = await this.#resolve(name, folder);
    if (found !== null || name.startsWith(".") || folder.includes("node_modules")) return found;
    for (const tsconfig of tsconfigsAround(folder)) {
      const path = await this.#resolve(name, folder, tsconfig);
      if (path !== null) return path;
    }
    const aliased = withAlias(name, await this.#aliasesOf(folder));
    for (const other of [...aliased, ...workspaceSources(name, folder), ...guessedPaths(name, folder)]) {
      const path = await this.#resolve(other, folder);
      if (path !== null) return path;
    }
    return null;
  }

  async #aliasesOf(folder: string): Promise<readonly Alias[]> {
    const all: Alias[] = [];
    for (const at of foldersAbove(folder)) {
      if (!this.#aliases.has(at)) this.#aliases.set(at, await viteAliases(at));
      all.push(...(this.#aliases.get(at) ?? []));
    }
    return all;
  }

  /** Without `tsconfig`, esbuild applies the nearest tsconfig.json. */
  async #resolve(name: string, resolveDir: string, tsconfig = ""): Promise<string | null> {
    if (!this.#builds.has(tsconfig)) this.#builds.set(tsconfig, this.#open(tsconfig));
    const build = await this.#builds.get(tsconfig);
    for (const kind of ["import-statement", "require-call"] as const) {
      const { path = "" } = (await build?.resolve(name, { resolveDir, kind })) ?? {};
      if (isAbsolute(path) && !path.endsWith(".d.ts")) return path;
    }
    return null;
  }

  /** esbuild offers its resolver only to plugins. */
  async #open(tsconfig: string): Promise<PluginBuild | undefined> {
    let opened: PluginBuild | undefined;
    const made = await context({
      bundle: true,
      write: false,
      logLevel: "silent",
      platform: "node",
      mainFields: ["main", "module", "react-native"],
      conditions: [...this.#conditions, "module", "development"],
      resolveExtensions,
      ...(tsconfig === "" ? {} : { tsconfig }),
      plugins: [{ name: "resolver", setup: (build) => void (opened = build) }],
    }).catch(() => undefined);
    if (made === undefined) return undefined;
    this.#contexts.push(made);
    return opened;
  }

  async close(): Promise<void> {
    for (const one of this.#contexts) await one.dispose();
  }
}

/** Lists where the source of a workspace's package may be, for a package that has not been built. */
function workspaceSources(name: string, folder: string): string[] {
  const [, packageName = "", inside = ""] = /^((?:@[^/]+\/)?[^/]+)\/?(.*)$/.exec(name) ?? [];
  const link = foldersAbove(folder)
    .map((at) => join(at, "node_modules", packageName))
    .find((path) => existsSync(join(path, "package.json")));
  const root = link === undefined ? undefined : realpathSync(link);
  if (root === undefined || root.includes("node_modules")) return [];
  const { exports, main } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Record<string, unknown>;
  const entry = (exports as Record<string, unknown> | undefined)?.[inside === "" ? "." : `./${inside}`];
  const declared = JSON.stringify(entry ?? (inside === "" ? (exports ?? main) : null) ?? null).match(
    /[^"]+\.[cm]?js\b/g,
  );
  return [...(declared ?? []), inside || "index"]
    .map((file) => file.replaceAll(/^(\.\/)?((dist|build|lib|out|esm|cjs|src)\/)*|\.[cm]?js$/g, ""))
    .flatMap((file) => [join(root, "src", file), join(root, file)]);
}
