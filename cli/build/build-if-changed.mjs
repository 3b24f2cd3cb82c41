/** `npm start` builds only when a source file differs from the last build. */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
const sources = ["machines", "services", "transport", "visualizer", "coverage", "simulation", "cli", "bench"];
const stamp = join(root, "dist/.sources");

const files = [
  ...["package.json", "package-lock.json", "tsconfig.json", "tsconfig.build.json"].map((name) => join(root, name)),
  ...sources.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((name) => join(root, folder, String(name))),
  ),
].filter((path) => statSync(path).isFile());

const hash = createHash("sha256");
for (const path of files.toSorted((a, b) => (a < b ? -1 : 1))) hash.update(`${path}\0`).update(readFileSync(path));
const now = hash.digest("hex");

if (!existsSync(stamp) || readFileSync(stamp, "utf8") !== now) {
  process.stdout.write("building Quorate: this takes about half a minute, and only once\n");
  const { status, stdout, stderr } = spawnSync("npm", ["run", "--silent", "build"], { cwd: root, encoding: "utf8" });
  if (status !== 0) {
    process.stderr.write(`${stdout}${stderr}`);
    process.exit(status ?? 1);
  }
  writeFileSync(stamp, now);
}
