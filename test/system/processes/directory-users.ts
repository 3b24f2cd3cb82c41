/** Other users of a data directory, for directory-lock.test.ts. They are plain Node.js programs, and so start quickly. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";

const built = (name: string): string => JSON.stringify(new URL(`../../../dist/services/${name}.js`, import.meta.url));

/** Opens the store of the built package, which is a second copy beside the sources. `say` reports the outcome. */
export const openBuiltStore = (dir: string, say: string): string => `
  import(${built("node/open-stores")}).then(async ({ openStorage }) => {
    globalThis.store = openStorage({ dir: ${JSON.stringify(dir)}, backend: "level", cluster: "c1", node: "n1" });
    ${say}(await store.open().then(() => "opened", (error) => error.code));
    setInterval(() => undefined, 1000);
  });`;

/** All that a version without `owner.lock` does to take a directory. */
export const openLevelOnly = (path: string): string => `
  globalThis.db = new (require("level").Level)(${JSON.stringify(path)});
  db.open().then(() => "opened", (error) => error.cause.code).then(console.log);
  setInterval(() => undefined, 1000);`;

/** Runs `program` until `kill` or the end of the test. Resolves with its first line. */
export async function inProcess(program: string) {
  const child = spawn(process.execPath, ["-e", program], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "exit");
  const kill = async () => void (child.kill("SIGKILL"), await ended);
  onTestFinished(kill);
  const [line] = await once(child.stdout, "data");
  return { said: String(line).trim(), kill };
}
