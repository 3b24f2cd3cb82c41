/** What the inspector answers to the tab "Actors". Source: docs/reference/INSPECTOR_PAGE.md, "Actors". */
import { expect, it, onTestFinished, vi } from "vitest";
import { fromPromise, setup } from "xstate";
import { failingAddresses } from "#actors/calls/overview";
import { Records } from "#actors/storage/records";
import { durable } from "#api/actors";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { actorCommands } from "#cli/inspect/actor-commands";
import { failingActors } from "#cli/inspect/failing-actors";
import { patience, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("shop");

const parcel = setup({ actors: { book: fromPromise(() => Promise.reject(new Error("refused"))) } }).createMachine({
  id: "parcel",
  invoke: { src: "book" },
});

it("names each failing actor, however many failing children another one has", async () => {
  const client = await cluster().connect();
  const effects = { book: { attempts: 2, delayMs: 3_600_000 } };
  const family = setup({ actors: { parcel } }).createMachine({
    id: "family",
    invoke: Array.from({ length: 14 }, () => ({ src: "parcel" as const })),
  });
  const families = durable(family, { store: client.ensemble("shop"), effects, onError: () => undefined });
  const working = new AbortController();
  onTestFinished(() => working.abort());
  void families.work({ signal: working.signal });
  for (const id of ["a", "b"]) await families.start(id);
  const records = new Records(client.ensemble("shop"), "family", systemClock, systemRandom);
  await vi.waitUntil(async () => (await failingAddresses(records)).length === 2 * 14, patience);
  expect((await failingActors(client)).actors.map(({ id }) => id)).toEqual(["a", "b"]);
});

it("counts again without a rest after an operator's change", async () => {
  const client = await cluster().connect();
  await durable(setup({}).createMachine({ id: "idle" }), { store: client.ensemble("shop") }).start("a");
  const { commands, close } = actorCommands(client);
  onTestFinished(close);
  const kind = { ensemble: "shop", kind: "idle" };
  // With this clock, the rest between two counts never ends.
  const now = vi.spyOn(systemClock, "now").mockReturnValue(systemClock.now());
  onTestFinished(() => now.mockRestore());
  await expect
    .poll(() => commands["actors.count"]!.run(kind), patience)
    .toMatchObject({ isComplete: true, matches: 1 });
  await commands["actors.delete"]!.run({ ...kind, id: "a" });
  await expect.poll(() => commands["actors.count"]!.run(kind), patience).toMatchObject({ matches: 0 });
});
