/** A program of a release runs with the built package. Source: docs/operations/UPGRADING.md. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { transformSync } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import { findNatsServer } from "#test/support/cluster";
import { startTestNats } from "#test/support/nats-server";
import { releasesSince } from "./commits.mjs";
import { fixtures, installed } from "./fixtures.ts";

/** Installs the program of a release beside a NATS server. `run` expects it to reach its end. */
async function programOf(release: string) {
  const nats = await startTestNats();
  onTestFinished(() => nats.stop());
  const { dir, command } = installed();
  const source = readFileSync(join(fixtures, `programs/${release}.ts`), "utf8");
  writeFileSync(join(dir, "program.js"), transformSync(source, { loader: "ts" }).code);
  const run = async (argument: string, flags: readonly string[] = []): Promise<void> => {
    const args = [...flags, "program.js", argument, nats.url];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: dir, timeout: 300_000 });
    expect(stdout).toBe("done\n");
  };
  return { dir, command, run };
}

/** Returns the flags that set a program's clock to the time of a backup. Its finished actors expire a week later. */
function clockOf(backup: string): string[] {
  const { time } = JSON.parse(readFileSync(backup, "utf8").split("\n", 1).join());
  const code = `const now = Date.now; Date.now = () => now() - ${Date.now() - Date.parse(time)};`;
  return ["--import", `data:text/javascript,${encodeURIComponent(code)}`];
}

describe.skipIf(findNatsServer() === undefined)("the program", () => {
  it("of f145fb24 runs", async () => {
    const { command, run } = await programOf("f145fb24");
    await run(command);
  });

  describe.each(releasesSince("996bc727").filter((release) => existsSync(join(fixtures, release, "shop"))))(
    "of %s",
    (release) => {
      it("runs", async () => {
        const { run } = await programOf(release);
        for (const phase of ["begin", "resume"]) await run(phase);
      });

      it.each(["resume", "restore"])(
        "can %s the keyspace and the actors that this release has stored",
        async (phase) => {
          const { dir, run } = await programOf(release);
          cpSync(join(fixtures, release, "shop"), join(dir, "shop"), { recursive: true });
          await run(phase, clockOf(join(dir, "shop/all.backup")));
        },
      );
    },
  );
});
