// @module-tag repeats
/** The ledger of the procedure tests notices each kind of loss, and excuses no more than it is told to. Another client plants the losses. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { startTestCluster, type TestCluster } from "#api/testing";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { settings } from "#test/support/test-cluster";
import { allKinds, type Kind, ledgerTtlMs, ringOf, surely } from "./support/kinds.ts";
import { Ledger } from "./support/ledger.ts";

let cluster: TestCluster;
let other: QuorateClient;
let ensembles = 0;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, ensembles: [], settings });
  other = await cluster.connect();
});
afterAll(() => cluster.stop());

async function newEnsemble(): Promise<string> {
  const name = `orders${(ensembles += 1)}`;
  await other.admin.ensureEnsemble(name, { members: ["n1"] });
  return name;
}

/** Returns a ledger whose traffic has paused, with its ensemble and the client of its watch. */
async function open(kinds: readonly Kind[]) {
  const name = await newEnsemble();
  const [ledger, clients] = [new Ledger(name), [] as QuorateClient[]];
  await ledger.connect(async () => clients[clients.push(await cluster.connect()) - 1] as QuorateClient, kinds);
  onTestFinished(() => ledger.stop());
  ledger.resume();
  await ledger.pause();
  expect(await ledger.audit()).toEqual([]);
  return { ledger, name, store: other.ensemble<number>(name), watcher: clients[1] as QuorateClient };
}

type Plant = (store: EnsembleClient<number>) => Promise<unknown>;
const same = (value: number | undefined): number => value ?? 0;

// The stock's first keys are deleted ones.
it.each<[string, Kind, Plant, string]>([
  ["a lost entry", "entries", (store) => store.delete("ledger/entry/stock-50"), "stock-50 is absent"],
  ["another value", "entries", (store) => store.put("ledger/entry/stock-50", 0), "stock-50 is 0"],
  ["a deleted entry that returns", "entries", (store) => store.put("ledger/entry/stock-0", 0), "0, not absent"],
  ["an entry that nobody wrote", "entries", (store) => store.put("ledger/entry/stray", 0), "stray is 0"],
  ["a TTL that was added", "entries", (store) => store.touch("ledger/entry/stock-50", ledgerTtlMs), "expires in"],
  [
    "a lost TTL",
    "ttls",
    (store) => store.modify("ledger/ttl/stock-10", same, { keepTtl: false }),
    "expires in Infinity",
  ],
  ["a shortened TTL", "ttls", (store) => store.touch("ledger/ttl/stock-10", ledgerTtlMs / 2), "expires in"],
  ["an early expiry", "ttls", (store) => store.delete("ledger/ttl/stock-10"), "stock-10 is absent"],
  ["a lost addition", "counters", (store) => store.counter("ledger").add(-1), "came after"],
  ["additions that count twice", "counters", (store) => store.counter("ledger").add(100), "is more than all"],
  ["a lost key of the ring", "ring", () => ringOf(other).delete("stock-300"), "stock-300 is absent"],
  ["a deleted key of the ring that returns", "ring", () => ringOf(other).put("stock-0", 0), "0, not absent"],
  ["a lost rule", "rules", () => other.admin.setAccess("auditor", null), "auditor is absent"],
  ["a wider rule", "rules", () => other.admin.setAccess("auditor", { read: ["*"], write: [] }), "auditor is 0"],
])("notices %s", async (_, kind, plant, loss) => {
  const { ledger, store } = await open([kind]);
  await surely(() => plant(store));
  expect(await ledger.audit()).toEqual([expect.stringMatching(new RegExp(`^${kind}: .*${loss}`))]);
});

it("notices fencing tokens that go back", async () => {
  const { ledger, name } = await open(allKinds.filter((kind) => kind !== "ring"));
  await other.admin.stepDown(name);
  expect(await ledger.audit()).toEqual([]);
  expect(await ledger.auditCopy(await newEnsemble(), 0)).toEqual([expect.stringMatching(/^tokens: \d+ came after/)]);
});

it("notices a watch that has ended", async () => {
  const { ledger, watcher } = await open(["entries"]);
  await watcher.close();
  expect(await ledger.audit()).toEqual([expect.stringMatching(/^watch: it has ended with CLOSED/)]);
});

it("notices a watch that is silent", async () => {
  const { ledger, watcher } = await open(["entries"]);
  cluster.isolate(watcher);
  const losses = await ledger.audit(100);
  cluster.heal();
  expect(losses).toEqual(["watch: it is silent"]);
});

it("excuses the writes of a period, and no earlier one", async () => {
  const { ledger, store } = await open(["entries"]);
  const before = await store.get("ledger/entry/traffic-0");
  const from = ledger.now();
  ledger.resume();
  await ledger.pause();
  await store.put("ledger/entry/traffic-0", same(before?.value));
  expect(await ledger.audit()).toEqual([expect.stringContaining("traffic-0")]);
  ledger.excuse(["entries"], from, ledger.now());
  expect(await ledger.audit()).toEqual([]);
  await store.delete("ledger/entry/traffic-0");
  expect(await ledger.audit()).toEqual([expect.stringContaining("traffic-0 is absent")]);
});
