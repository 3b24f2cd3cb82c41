/** The release run continues on the same commit, and on no other code. Source: CONTRIBUTING.md, "Before a release". */
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { scratch } from "./fixtures.ts";
import { runSteps } from "./resumable.mjs";

function repository() {
  const root = scratch();
  const git = (line: string) => execFileSync("git", line.split(" "), { cwd: root, stdio: "pipe" });
  const commit = () => git("-c user.name=test -c user.email=test@example.invalid commit --allow-empty -m next");
  git("init");
  commit();
  /** Runs the steps a, b and c. `second` is the work of b. */
  const run = (second = () => true, options = {}) => {
    let ran = "";
    let printed = "";
    const steps = ["a", "b", "c"].map((name) => ({ name, run: () => ((ran += name), name !== "b" || second()) }));
    const isDone = runSteps(steps, { root, print: (line: string) => (printed += `${line}\n`), ...options });
    return { isDone, ran, printed };
  };
  return { commit, run, file: join(root, "new.ts") };
}

it("continues after an interruption, and starts over for another commit or on request", () => {
  const { commit, run } = repository();
  expect(() => run(() => JSON.parse("{"))).toThrow(SyntaxError);
  const printed = "2 of 3 steps are left: b, c\n";
  expect(run(undefined, { isListOnly: true })).toEqual({ isDone: false, ran: "", printed });
  expect(run()).toMatchObject({ isDone: true, ran: "bc" });
  expect(run(undefined, { isFresh: true }).ran).toBe("abc");
  commit();
  expect(run().ran).toBe("abc");
});

it("goes on after a failed step, repeats only that one, and does not forget its failure", () => {
  const { run } = repository();
  expect(run(() => false)).toEqual({ isDone: false, ran: "abc", printed: expect.stringMatching(/: b \(failed\)\n$/) });
  expect(run()).toEqual({ isDone: true, ran: "b", printed: expect.stringContaining("both failed and passed") });
});

it("neither records nor uses results while the working tree differs from the commit", () => {
  const { run, file } = repository();
  expect(run(() => (writeFileSync(file, ""), true))).toMatchObject({ isDone: false, ran: "ab" });
  expect(run()).toMatchObject({ ran: "abc", printed: expect.stringContaining("cannot be resumed") });
  rmSync(file);
  expect(run().ran).toBe("bc");
});
