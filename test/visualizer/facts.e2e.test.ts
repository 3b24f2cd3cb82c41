/** The page tells the same, however late it opens, and says what it does not know. Source: docs/reference/INSPECTOR_PAGE.md. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { assign, createActor, createMachine, enqueueActions, setup } from "xstate";
import { inspectActor } from "#api/inspector";
import { catalogue } from "#machines/catalogue";
import { startInspector } from "#visualizer/server/server";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { restMs, Scene } from "./cluster/scene.ts";
import { expectTruth, SimulatedPage } from "./simulated-page.ts";
import { clock, random, ScriptedBus, TracingNode } from "./support.ts";

let browser: TestBrowser;
beforeAll(async () => void (browser = findChromium() === undefined ? browser : await launchChromium()));
afterAll(() => browser?.close());

describe.skipIf(findChromium() === undefined)("beside a cluster, the page", () => {
  let shown: SimulatedPage;
  beforeAll(async () => void (shown = await SimulatedPage.open(browser.context, new Scene(1, 5))));
  afterAll(() => shown?.close());

  const lastChange = async (): Promise<string> => {
    await shown.see("view=cluster");
    return shown.page.getByRole("region", { name: "Last change" }).innerText();
  };

  it("still says that the leader was killed after the log has rolled over and the page was loaded again", async () => {
    const old = shown.scene.leader?.node;
    await shown.act(["kill", "leader"]);
    const story = new RegExp(`took over demo from ${old}[^]*${old} was killed`);
    await expect.poll(lastChange).toMatch(story);
    for (const what of ["roll", "reload"] as const) await shown.act([what]);
    await expect.poll(lastChange).toMatch(story);
    await expect.poll(async () => (await shown.see("view=log")).text).toContain("has forgotten what was before");
    await shown.act(["heal"]);
  });

  it("knows neither health nor what runs from the moment at which NATS is lost, and then names that as the cause", async () => {
    const charts = ["manager", "lease", "liveness", "supervisor", "exchange", "request"].map(
      (name) => `view=chart&machine=${name}`,
    );
    await expect.poll(async () => (await shown.see("view=cluster")).health).toBe("good");
    await shown.act(["outage"], async () => {
      expect(await shown.see("view=cluster")).toMatchObject({ health: "unknown", lies: [] });
      for (const place of charts) expect((await shown.see(place)).text).toMatch(/not known without NATS/i);
    });
    await expectTruth(shown, ["view=why"]);
    expect((await shown.see("view=why")).stories[0]).toContain("had lost its connection to NATS");
  });

  it("says that removed nodes have left, and later shows an election that it has missed", async () => {
    const { cluster, client } = shown.scene;
    const added = ["n4", "n5"];
    for (const node of added) cluster.start(node);
    for (const node of added) {
      await shown.run(restMs);
      await client.api.admin.remove(node);
    }
    await shown.run(restMs);
    await expect.poll(lastChange).toContain("n5 left the cluster");
    await shown.unwatched(async () => {
      for (const isUp of [false, true]) {
        shown.scene.setNats("outage", isUp);
        await shown.run(20_000);
      }
    });
    await shown.run(restMs);
    await expect.poll(lastChange).toContain("had lost its connection to NATS");
  });
});

describe.skipIf(findChromium() === undefined)("a list of the page", () => {
  async function open(url: string) {
    const page = await browser.context.newPage();
    onTestFinished(() => page.close());
    await page.goto(url);
    await page.locator('[data-connection="open"]').waitFor();
    return page;
  }

  async function inspect(machine: Parameters<typeof createActor>[0]) {
    const actor = createActor(machine).start();
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    return { actor, url };
  }

  it("leads from the newest messages to the older ones, and back", async () => {
    const bus = new ScriptedBus();
    const options = { bus, clock: { ...clock, now: () => 0 }, random, port: 0, cluster: "demo", log: { write() {} } };
    const inspector = await startInspector({ ...options, machines: { peer: catalogue.peer } });
    onTestFinished(() => inspector.close());
    const page = await open(`${inspector.url}#/c/demo/e/demo?view=sequence&f=put`);
    const node = new TracingNode(bus, catalogue.peer, "n1", ["leading"]);
    const put = (_: unknown, n: number) =>
      node.record({
        machine: "messages",
        event: "put",
        data: { from: "n2", to: "n1", ensemble: "demo", key: `k${n}` },
      });
    node.snapshot();
    node.send(Array.from({ length: 3010 }, put));
    await page.locator('[data-label="put k3009"]').waitFor();
    await page.getByRole("button", { name: /^Older ones are left out/ }).click();
    await page.locator('.chosen[data-label="put k9"]').waitFor();
    await page.getByRole("button", { name: /^Newer ones are left out/ }).click();
    await page.locator('[data-label="put k3009"]').waitFor();
  });

  it("has the change of a quiet actor, however many steps another has taken since its last one", async () => {
    const counter = createMachine({
      id: "counter",
      context: { n: 0 },
      on: { add: { actions: assign({ n: ({ context }) => context["n"] + 1 }) } },
    });
    const { actor, url } = await inspect(
      createMachine({ id: "app", invoke: ["busy", "quiet"].map((id) => ({ id, src: counter })) }),
    );
    const { busy, quiet } = actor.getSnapshot().children;
    const watching = await open(`${url}#/p/app%2Fbusy`);
    for (let round = 1; round <= 20; round += 1) {
      for (let n = 0; n < 300; n += 1) busy.send({ type: "add" });
      await watching.locator(".context", { hasText: String(300 * round) }).waitFor();
    }
    await watching.close();
    const page = await open(`${url}#?f=actor:quiet`);
    quiet.send({ type: "add" });
    await page.locator("[data-log] button").click();
    await expect.poll(() => page.locator(".changes").innerText()).toMatch(/n:\s+0 → 1\s*$/);
  });

  it("has a running actor behind 1,200 finished ones, and names its limit", async () => {
    const job = createMachine({
      id: "job",
      initial: "busy",
      states: { busy: { on: { end: "done" } }, done: { type: "final" } },
    });
    const pool = setup({ actors: { job } }).createMachine({
      id: "pool",
      on: {
        add: {
          actions: enqueueActions(({ enqueue, event }) =>
            event["ids"].forEach((id: string) => enqueue.spawnChild("job", { id })),
          ),
        },
      },
    });
    const actor = createActor(pool).start();
    const ids = Array.from({ length: 1200 }, (_, n) => `j${n}`);
    actor.send({ type: "add", ids });
    for (const id of ids) actor.getSnapshot().children[id].send({ type: "end" });
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    actor.send({ type: "add", ids: ["survivor"] });
    const page = await open(url);
    await page.getByLabel("Find an actor").fill("survivor");
    await page.locator('[data-actor="pool/survivor"]').waitFor();
    await page.getByText(/0 running and 202 finished actors are not listed.*1,000/).waitFor();
  });
});
