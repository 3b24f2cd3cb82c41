/** Loads LevelDB, whose native module no bundler can inline. */
import type { Level } from "level";
import { QuorateError } from "#machines/protocol/errors";

let loading: Promise<typeof Level> | undefined;

/** @throws QuorateError CONFIG when the package or its native module is missing. */
export function loadLevel(): Promise<typeof Level> {
  loading ??= import("level").then((level) => level.Level, loadInstalled);
  return loading;
}

/** A copy that esbuild has inlined cannot find its native module. Such a bundle has a global `require` (api/wiring/bundled-require.ts). */
function loadInstalled(cause: unknown): typeof Level {
  try {
    return (globalThis.require("level") as { readonly Level: typeof Level }).Level;
  } catch {
    const advice = "install it for this system, and keep it external if you bundle the program";
    throw new QuorateError("CONFIG", `the package level cannot be loaded (${String(cause)}): ${advice}`, { cause });
  }
}
