/** What `quorate inspect FILE` reads and writes, through its processes. Source: docs/guides/INSPECTOR.md, "Try a file". */
import { renameSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import type { WorkbenchOptions } from "#visualizer/workbench/messages";
import type { WorkbenchRequest, WorkbenchView } from "#visualizer/workbench/page-protocol";
import { Workbench } from "#visualizer/workbench/workbench";
import { eventually } from "#test/support/cluster";
import { useProject } from "../../coverage/project.ts";

const { path, write, quorate, node } = useProject();

function save(name: string, text: string): void {
  write("unfinished", `import { assign, createMachine, fromPromise } from "xstate";\n${text}`);
  renameSync(path("unfinished"), path(name));
}

async function open(name: string, options: Partial<WorkbenchOptions> = {}) {
  const workbench = new Workbench({ target: path(name), runner: "node:test", conditions: [], ...options });
  onTestFinished(() => workbench.close());
  const views: WorkbenchView[] = [];
  await workbench.open();
  workbench.subscribe((definitions) => void views.push(definitions.workbench!));
  const when = (what: string, test: (view: WorkbenchView) => boolean): Promise<WorkbenchView> =>
    eventually(what, () => test(views.at(-1)!) && views.at(-1)!);
  /** Waits for the end of the search after a load. */
  const searched = (load: number): Promise<WorkbenchView> =>
    eventually(`the search after load ${load}`, () => {
      const own = views.filter(({ loads }) => loads === load);
      return own.some(({ isSearching }) => isSearching) && own.at(-1)?.isSearching === false && own.at(-1)!;
    });
  const ask = (request: WorkbenchRequest) => workbench.command.run({ request });
  return { views, when, searched, ask };
}

it("keeps a finding and its steps through a step back, a restart and edits, until its bug is gone", async () => {
  const call = (state: string, rest: string): string => `export const call = createMachine({
    id: "call", initial: "idle", states: { idle: { on: { dial: "ringing" } },
      ringing: { on: { hangUp: "idle" }, after: { 500: "${state}" } },
      ${state}: { on: { retry: { guard: () => false, target: "idle" }, ${rest} } } } });`;
  save("call.js", call("failed", ""));
  const { machines } = JSON.parse((await quorate("check", "call.js", "--effort", "0.1", "--json")).text);
  const finding = machines[0].findings.find(({ kind }: { kind: string }) => kind === "dead-end").id;
  const { views, searched, ask } = await open("call.js", { finding });
  const { steps, violations } = await searched(1);
  expect([steps.length, violations]).toEqual([3, [expect.stringContaining("failed")]]);
  const since = views.length;
  await ask({ type: "go", step: 1 });
  await ask({ type: "restart", json: "" });
  save("call.js", `${call("failed", "")} // edited`);
  expect(await searched(2)).toMatchObject({ steps, violations });
  save("call.js", call("broken", ""));
  expect((await searched(3)).violations).toEqual([expect.stringContaining("broken")]);
  expect(views.slice(since).filter((view) => view.violations?.length !== 1 || view.steps.length !== 3)).toEqual([]);
  save("call.js", call("broken", 'hangUp: "idle"'));
  expect(await searched(4)).toMatchObject({ violations: [], steps: { length: 3 } });
});

it("names an endless loop at the top of a file while it runs, and loads the mended file", async () => {
  save("loop.js", 'for (;;);\nexport const lamp = createMachine({ id: "lamp" });');
  const { when } = await open("loop.js");
  await when("the loop is named", ({ loadError }) => /still loading.*loop\.js:2/.test(loadError));
  save("loop.js", 'export const lamp = createMachine({ id: "lamp" });');
  await when("the machine has started", ({ loadError, steps }) => loadError === "" && steps.length === 1);
});

it.each([
  ["order.js", "order.path-1.test.js"],
  ["typed.ts", "order.path-1.test.mjs"],
])(
  "saves the steps of %s up to the cursor for node:test, which notices a change of behaviour",
  async (file, written) => {
    const order = (
      next: string,
    ): string => `export const order = createMachine({ id: "order", initial: "cart", states: {
    cart: { on: { pay: "paying" } }, paying: { invoke: { src: fromPromise(async () => 1), onDone: "${next}" } },
    paid: { after: { 500: "sent" } }, sent: { on: { again: "cart" } } } });`;
    save(file, order("paid"));
    const { searched, ask } = await open(file);
    await searched(1);
    for (const label of ["pay", "paying=done", "advance", "again"]) await ask({ type: "input", label, json: "" });
    await ask({ type: "go", step: 3 });
    expect(await ask({ type: "save" })).toContain(`${written}, up to step 3`);
    expect(await node(written)).toMatchObject({ code: 0, text: expect.stringMatching(/fail 0\n/) });
    save(file, order("sent"));
    expect(await node(written)).toMatchObject({ code: 1, text: expect.stringContaining("paid") });
  },
);
