// @module-tag quick
/**
 * A12: a drawn machine behaves as in `createActor`, whatever restarts, deployments and failed steps come between, or it
 * is refused for a cause that its code has given. QUORATE_DRAWN and QUORATE_SEED choose the sample.
 */
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import type { AnyMachineSnapshot, AnyStateNode } from "xstate";
import { startTestCluster, type TestCluster } from "#api/testing";
import { activeNodes } from "#common/xstate-internals";
import type { EnsembleClient, Session } from "#services/types/public-types";
import { sized } from "#test/support/short-run";
import { patience, settings } from "#test/support/test-cluster";
import { numbers } from "../generated-machine.ts";
import { all, ensemble } from "../support.ts";
import { DeployedRun, startTime } from "./deployed-run.ts";
import { type Edition, rejections, results, termOf } from "./editions.ts";
import { PlainRun } from "./plain-run.ts";

const count = Number(process.env["QUORATE_DRAWN"] ?? sized(24, 2000));
const firstSeed = Number(process.env["QUORATE_SEED"] ?? 0);
const moves = 12;

let cluster: TestCluster;
let store: EnsembleClient;
let session: Session;
beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, ensembles: [ensemble], settings });
  store = (await cluster.connect()).ensemble(ensemble);
  session = await store.session({ ttlMs: patience.timeout });
});
afterAll(() => cluster.stop());

const refusals: string[] = [];

function visible({ value, context, status, output, error, children }: AnyMachineSnapshot, lateReplies = 0): object {
  const { hash, fuel, total, replies } = context;
  const names = Object.keys(children).map((name) => name.replace("'", ""));
  const ending = { status, output, error: (error as Error | undefined)?.message };
  return { value, hash, fuel, total, replies: replies + lateReplies, children: names.sort(), ...ending };
}

async function compare(plain: PlainRun, run: DeployedRun, move: number): Promise<void> {
  const family = await run.rest();
  const stored = (await run.call((actors) => actors.get("a"))) as AnyMachineSnapshot;
  // The reply of a child that was stopped meanwhile is listed as a drop.
  const drops = family.some(({ record }) => record.dropped) ? await all(run.actors.drops()) : [];
  const late = drops.reduce((sum, { name, value }) => sum + (name === "REPLY" ? (value as { n: number }).n : 0), 0);
  const timers = family.flatMap(({ record }) => record.jobs.filter(({ kind }) => kind === "timer"));
  const deadlines = timers.map(({ due }) => due - startTime).sort((a, b) => a - b);
  expect(
    { ...visible(stored, late), deadlines, waiting: run.waitingIn(family), actions: run.actions, starts: run.starts },
    `after ${move} moves`,
  ).toEqual({
    ...visible(plain.snapshot),
    ...{ deadlines: plain.deadlines, waiting: plain.waiting, actions: plain.actions, starts: 1 },
  });
}

it.each(Array.from({ length: count }, (_, index) => firstSeed + index))("the machine of seed %i", async (seed) => {
  // XState warns of each event for a child that has stopped.
  vi.spyOn(console, "warn").mockReturnValue();
  const below = numbers(seed + 3_000_000);
  const pick = <T>(items: readonly T[]): T => items[below(items.length)] as T;
  const plain = new PlainRun(seed);
  const run = new DeployedRun(seed, store, session, below(3) === 0);
  const change = (): Edition => {
    const remembered = Object.entries(plain.snapshot.historyValue as Record<string, AnyStateNode[]>);
    const ids = remembered.flatMap(([id, states]) => [id, ...states.map((state) => state.id)]);
    if (ids.length > 0 && below(2) === 0) return { renamed: pick(ids) };
    const active = activeNodes(plain.snapshot).filter(({ parent }) => parent !== undefined);
    return pick<Edition>([
      { renamed: pick(active).id },
      { hasField: true },
      { hasHelper: true },
      { hasNewTerms: true },
    ]);
  };
  const disturb = async (): Promise<void> => {
    const migratesAll = below(2) === 0;
    await pick<() => unknown>([
      () => run.restart(),
      () => run.failNextStep(),
      () => run.deploy({ raisesVersion: true, migratesAll }),
      () => run.deploy({ change: change(), raisesVersion: below(2) === 0, isCareful: below(3) === 0, migratesAll }),
    ])();
  };
  const send = async (): Promise<void> => {
    const { snapshot } = plain;
    const own = activeNodes(snapshot).flatMap((node) => [...node.transitions.keys()]);
    const isPossible = (type: string): boolean =>
      /^(END|SPAWN) /.test(type) || (type.startsWith("PING ") && snapshot.children[type.slice(5)] !== undefined);
    const event = { type: pick(below(2) === 0 ? ["E0", "E1", "E2"] : own.filter(isPossible)) };
    await run.call((actors) => actors.send("a", event));
    plain.actor.send(event);
  };

  await run.actors.start("a");
  for (let move = 0; ; move += 1) {
    await compare(plain, run, move);
    if (move === moves || plain.snapshot.status !== "active") break;
    if (below(2) === 0) await disturb();
    const { hash } = plain.snapshot.context;
    if (below(3) === 0)
      expect(await run.call((actors) => actors.list({ index: termOf(run.edition, hash) }).toArray())).toHaveLength(1);
    const choice = below(10);
    if (choice < 5 && plain.waiting.length > 0) {
      const token = pick(plain.waiting);
      const ending = below(3) > 0 ? { result: pick(results) } : { rejection: pick(rejections) };
      await run.end(token, ending, disturb);
      await plain.end(token, ending);
    } else if (choice % 5 === 0 && plain.deadlines.length > 0) {
      plain.fireNext();
      run.now = startTime + plain.now;
    } else await send();
  }
  refusals.push(...run.refusals);
});

it("the seeds have met each kind of refusal", () => {
  const kinds = [
    "planned failure",
    "lacks the new field",
    "would be NaN",
    "option classes",
    "its history",
    "could miss",
  ];
  const met = kinds.map((kind) => [kind, refusals.filter((message) => message.includes(kind)).length] as const);
  if (process.env["QUORATE_PRINT"] !== undefined) console.log(met);
  expect(met.filter(([, times]) => times === 0)).toEqual([]);
});
