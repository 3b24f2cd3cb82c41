/** The type checker guards the link between a chart and its host (docs/internals/ARCHITECTURE.md, "Charts and their hosts"). */
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { binOf } from "../../scripts/build/bins.mjs";
import { type Edit, editedSources } from "../verification/planted/plant.ts";

const folders = ["common", "protocol", "machines", "services"];

/** Checks a copy of the sources with these edits. @returns the text of the errors, by file. */
function typeErrors(edits: readonly Edit[]): Record<string, string> {
  const copy = mkdtempSync(join(tmpdir(), "quorate-types-"));
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }));
  for (const path of [...folders, "package.json"]) cpSync(path, join(copy, path), { recursive: true });
  symlinkSync(resolve("node_modules"), join(copy, "node_modules"), "junction");
  const { compilerOptions } = JSON.parse(readFileSync("tsconfig.json", "utf8"));
  writeFileSync(join(copy, "tsconfig.json"), JSON.stringify({ compilerOptions, include: folders }));
  for (const [file, source] of editedSources(edits)) writeFileSync(join(copy, file), source);

  const args = [binOf("typescript", "tsc"), "--pretty", "false"];
  const { stdout } = spawnSync(process.execPath, args, { cwd: copy, encoding: "utf8" });
  const errors: Record<string, string> = {};
  for (const [, file, text] of stdout.matchAll(/^(\S+)\(\d+,\d+\): error (.*(?:\n .*)*)/gm))
    errors[file] = `${errors[file] ?? ""}${text}\n`;
  return errors;
}

const missing = (name: string) => expect.stringContaining(`Property '${name}' is missing`);
const misspelt = (name: string) => expect.stringContaining(`'"${name}"'`);

it("refuses a host that omits an effect", () => {
  const errors = typeErrors([
    ["services/consensus/peer-chart.ts", "saveRecord: ({ context }) => this.saveRecord(context),", ""],
    ["services/cluster/manager/manager.ts", "save: ({ context }) => this.#save(context),", ""],
    ["services/features/transactions/client/transaction.ts", "endAttempt: () => this.#attempt.end(),", ""],
  ]);
  expect(errors).toEqual({
    "services/consensus/peer-chart.ts": missing("saveRecord"),
    "services/cluster/manager/manager.ts": missing("save"),
    "services/features/transactions/client/transaction.ts": missing("endAttempt"),
  });
});

it("refuses a comparison with a state that the chart does not have", () => {
  const errors = typeErrors([
    ["services/consensus/peer-host.ts", 'if (state !== "leading")', 'if (state !== "leader")'],
    ["services/runtime/metrics.ts", '("following"', '("follower"'],
    ["services/node/router.ts", 'phase !== "disabled"', 'phase !== "disable"'],
    ["services/features/locks/client/claim.ts", 'this.state === "held" &&', 'this.state === "hold" &&'],
  ]);
  expect(errors).toEqual({
    "services/consensus/peer-host.ts": misspelt("leader"),
    "services/runtime/metrics.ts": misspelt("follower"),
    "services/node/router.ts": misspelt("disable"),
    "services/features/locks/client/claim.ts": misspelt("hold"),
  });
});

it("asks for a new state's row in each table over the peer's states", () => {
  expect(typeErrors([["machines/peer/machine.ts", "\n    prelead,", "$& cooling: {},"]])).toEqual({
    "machines/peer/cells.ts": misspelt("cooling"),
    "services/consensus/gate.ts": missing("cooling"),
    "services/consensus/peer-host.ts": expect.stringContaining(`'"cooling"' is not assignable to type 'PeerStateName'`),
    "services/rpc/discovery/locator.ts": missing("cooling"),
  });
});
