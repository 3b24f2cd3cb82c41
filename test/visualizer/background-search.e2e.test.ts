/** `quorate inspect FILE` answers while it searches for payloads. Source: docs/guides/INSPECTOR.md, "Try a file". */
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { WorkbenchRequest, WorkbenchView } from "#visualizer/workbench/page-protocol";
import { Workbench } from "#visualizer/workbench/workbench";
import { eventually } from "#test/support/cluster";

/**
 * Only the search counts up to 3. From then on, each of its hundreds of steps takes a second while the file `hold` exists.
 * The wait is computed without a branch, because the search also forces branches.
 */
const shop = (hold: string, more: string): string => `import { existsSync } from "node:fs";
  import { assign, createMachine } from "xstate";
  const cell = new Int32Array(new SharedArrayBuffer(4));
  const isFull = ({ context }) => {
    Atomics.wait(cell, 0, 0, 1000 * Math.sign((context.count / 3) | 0) * Number(existsSync(${JSON.stringify(hold)})));
    return String(context.count).startsWith("x");
  };
  const machine = createMachine({
    id: "shop", initial: "cart", context: ({ input }) => ({ user: input.user.name, count: 0, total: 0 }),
    on: { add: [{ guard: isFull, target: ".paid" }, { actions: assign({ count: ({ context }) => context.count + 1 }) }] },
    states: {
      cart: { on: { pay: { guard: ({ event }) => event.bill.total > 10, target: "paid", actions: assign({ total: ({ event }) => event.bill.total }) } } },
      paid: { on: { again: "cart" } },
    },
  });
  ${more}`;

async function open(more = "export { machine };", allowSideEffects = false) {
  // Inside the package, so that "quorate" means this build.
  const root = mkdtempSync(join(import.meta.dirname, "../../dist/.workbench-"));
  const [target, hold] = [join(root, "shop.mjs"), join(root, "hold")];
  const save = (text: string): void => {
    if (!allowSideEffects) writeFileSync(hold, "");
    writeFileSync(join(root, "unfinished"), shop(hold, text));
    renameSync(join(root, "unfinished"), target);
  };
  save(more);
  const workbench = new Workbench({ target, runner: "node:test", conditions: [], allowSideEffects });
  onTestFinished(() => {
    workbench.close();
    rmSync(root, { recursive: true });
  });
  let view: WorkbenchView;
  await workbench.open();
  workbench.subscribe((definitions) => (view = definitions.workbench!));
  const when = (what: string, test: (view: WorkbenchView) => boolean): Promise<WorkbenchView> =>
    eventually(what, () => test(view) && view);
  const ask = async (request: WorkbenchRequest): Promise<WorkbenchView> => {
    await workbench.command.run({ request });
    return view;
  };
  const release = (): Promise<WorkbenchView> => {
    rmSync(hold);
    return when("the search has ended", ({ isSearching }) => isSearching === false);
  };
  const started = await when("the machine has started", ({ steps }) => steps.length > 0);
  return { root, started, save, when, ask, release };
}

const pathOf = ({ steps }: WorkbenchView): string[] => steps.map(({ states }) => String(states));
const waitingOf = ({ inputs }: WorkbenchView): string[] => inputs.flatMap((one) => (one.isWaiting ? [one.name] : []));

it("takes steps during the search, holds back those that need it, and keeps its payloads across a save", async () => {
  const { started, save, when, ask, release } = await open();
  expect([started.isSearching, waitingOf(started)]).toEqual([true, ["pay"]]);
  expect((await ask({ type: "input", label: "add", json: "" })).context["count"]).toBe(1);
  await ask({ type: "input", label: "pay", json: '{ "bill": { "total": 11 } }' });
  await ask({ type: "input", label: "again", json: "" });
  const held = await ask({ type: "transition", ids: ["cart|pay|0"] });
  expect([held.hasWaitingStep, pathOf(held)]).toEqual([true, ["cart", "cart", "paid", "cart"]]);

  await release();
  const done = await when("the step has followed", ({ steps }) => steps.length === 5);
  expect([done.hasWaitingStep, done.notice, done.context["count"]]).toEqual([false, "", 1]);
  expect(done.steps.at(-1)).toMatchObject({ states: ["paid"], label: expect.not.stringContaining(" if ") });

  save("export { machine }; // edited");
  expect(pathOf(await when("the next search runs", ({ isSearching }) => isSearching === true))).toEqual(pathOf(done));
  expect(waitingOf(await ask({ type: "input", label: "again", json: "" }))).toEqual([]);
  const again = await ask({ type: "transition", ids: ["cart|pay|0"] });
  expect([again.isSearching, pathOf(again).at(-1)]).toEqual([true, "paid"]);
});

it("lets a search take any time, and keeps the user's path when it finds a fault", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const { ask, release } = await open(`import { defineModel } from "quorate/coverage";
    export const rules = defineModel(machine, { invariants: { "nothing is paid": (now) => !now.matches("paid") } });`);
  await ask({ type: "input", label: "add", json: "" });
  await vi.advanceTimersByTimeAsync(3_600_000);
  const searched = await release();
  expect([pathOf(searched), searched.canPlayFault]).toEqual([["cart", "cart"], true]);
  expect((await ask({ type: "fault" })).violations).toEqual([expect.stringMatching(/^Step .*nothing is paid/)]);
});

it("runs a file only once if its side effects are allowed", async () => {
  const more = `import { appendFileSync } from "node:fs";
    appendFileSync(new URL("loads", import.meta.url), "x");
    export { machine };`;
  const { root, when, ask } = await open(more, true);
  await when("the search has ended", ({ isSearching }) => isSearching === false);
  expect(pathOf(await ask({ type: "transition", ids: ["cart|pay|0"] }))).toEqual(["cart", "paid"]);
  expect(readFileSync(join(root, "loads"), "utf8")).toBe("x");
});

it("keeps the steps on children without an id, which the search's process numbers anew", async () => {
  const { started, when, ask, release } = await open(`import { fromPromise } from "xstate";
    export const pool = createMachine({
      context: ({ spawn }) => ({ count: 0, sum: 0, jobs: [1, 2, 3].map(() => spawn(fromPromise(async () => 1))) }),
      on: {
        add: [{ guard: isFull }, { actions: assign({ count: ({ context }) => context.count + 1 }) }],
        "xstate.done.actor.*": { actions: assign({ sum: ({ context, event }) => context.sum + (event.output?.n ?? 0) * (1 + context.jobs.findIndex(({ id }) => id === event.actorId)) }) },
      },
    });`);
  const jobs = ({ inputs }: WorkbenchView): string[] =>
    inputs
      .filter(({ kind }) => kind === "resolve")
      .sort((a, b) => a.name.localeCompare(b.name))
      .map(({ label }) => label);
  const first = await ask({ type: "input", label: jobs(started)[1], json: '{ "n": 10 }' });
  expect(first.context["sum"]).toBe(20);
  expect((await ask({ type: "input", label: jobs(first)[0], json: "" })).hasWaitingStep).toBe(true);
  await release();
  const done = await when("the click has been handled", ({ steps, notice }) => steps.length === 3 || notice !== "");
  expect([done.notice, done.steps.length]).toEqual(["", 3]);
});
