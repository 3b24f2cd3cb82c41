/** A built checkout of Quorate. The benchmark reaches it only through its command and its public entries. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** The root of this checkout, as seen from dist/bench. */
export const ownRoot: string = resolve(import.meta.dirname, "../..");

export class Checkout {
  readonly root: string;
  /** The path of the command `quorate`. */
  readonly command: string;

  /** @throws Error if `root` has no build. */
  constructor(root: string) {
    this.root = resolve(root);
    this.command = join(this.root, "dist/cli/main.js");
    if (!existsSync(this.command)) throw new Error(`${root} is not a built checkout: it has no dist/cli/main.js`);
  }

  /** Imports an entry of the package, such as "./client". */
  async load<Module>(entry: string): Promise<Module> {
    const manifest = JSON.parse(readFileSync(join(this.root, "package.json"), "utf8")) as {
      readonly exports: Readonly<Record<string, { readonly default: string }>>;
    };
    const path = manifest.exports[entry]?.default;
    if (path === undefined) throw new Error(`${this.root} has no entry ${entry}`);
    return (await import(pathToFileURL(join(this.root, path)).href)) as Module;
  }

  commit(): string {
    try {
      const options = { cwd: this.root, encoding: "utf8", stdio: "pipe" } as const;
      return execFileSync("git", ["rev-parse", "--short", "HEAD"], options).trim();
    } catch {
      return "unknown";
    }
  }
}
