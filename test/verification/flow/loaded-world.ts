/** A simulated cluster under a drawn load, whose server has the default `max_pending` and `write_deadline`. */
import { loadLocks } from "#services/features/locks/client/calls";
import { loadWatches } from "#services/features/watches/client/watch";
import type { Lock } from "#services/types/public-types";
import { ensembleName, type SimulatedClient } from "#simulation/cluster";
import { streamOf } from "#simulation/random";
import { Story } from "../scenarios/story.ts";

export interface LoadedWorld {
  readonly seed: string;
  readonly nodes: number;
  readonly op: "put" | "get" | "ring put" | "ring get";
  readonly senders: number;
  /** The calls that each sender begins at once. */
  readonly calls: number;
  readonly bytes: number;
  readonly nodeMbit: number;
  readonly clientMbit: number;
  /** The link of the lock's holder, if it differs from those of the senders. */
  readonly holderMbit?: number;
  readonly roundTripMs: number;
  readonly timeoutMs: number;
  /** Whether all senders use one connection. */
  readonly isShared: boolean;
  /** Whether a lock's holder watches the keys. */
  readonly isWatched: boolean;
  /** What happens shortly after the load has begun. Of the senders it hits every third. */
  readonly fault: "none" | "node pauses" | "senders pause" | "senders die";
}

const pauseMs = 2500;
const maxLoadBytes = 200e6;

export function drawWorld(seed: string): LoadedWorld {
  const random = streamOf(seed, "world");
  const bytes = random.pick([10, 1500, 12_000, 100_000, 500_000, 2e6, 8e6]);
  const senders = random.pick([1, 3, 20, 150, 1000].filter((count) => count * bytes <= maxLoadBytes));
  const calls = random.pick(
    [1, 4, 30, 300].filter((count) => count * senders * (bytes + 40_000) <= 1.2 * maxLoadBytes),
  );
  const nodes = random.pick([1, 3]);
  // These are the conditions of the law in docs/operations/NATS.md.
  const isEnough = (mbit: number) => senders <= 50 * mbit && (nodes === 1 || mbit * 125_000 >= bytes);
  const nodeMbit = random.pick([4, 20, 200, 10_000].filter(isEnough));
  const fault = random.pick(["none", "node pauses", "senders pause", "senders die"] as const);
  const isShared = senders > 1 && !fault.startsWith("senders") && random.chance(0.3);
  return {
    ...{ seed, nodes, senders, calls, bytes, nodeMbit, isShared },
    op: random.pick(["put", "put", "get", "get", "ring put", "ring get"] as const),
    clientMbit: random.pick([4, 20, 200, 10_000].filter((mbit) => !isShared || senders * nodes <= 50 * mbit)),
    roundTripMs: random.pick([0.4, 20, 80]),
    timeoutMs: Math.max(random.pick([5000, 60_000]), nodes > 1 && nodeMbit < 20 ? 60_000 : 0),
    isWatched: random.chance(0.5),
    // A paused leader of several nodes is replaced, and its open writes are then in doubt for that reason.
    fault: fault === "node pauses" && nodes > 1 ? "none" : fault,
  };
}

export interface Outcome {
  /** The breaches of the law. */
  readonly breaches: string[];
  /** The number of calls that have ended with each code. */
  readonly ends: Record<string, number>;
  readonly tookMs: number;
}

export async function runWorld(world: LoadedWorld): Promise<Outcome> {
  const { seed, nodes, op, bytes, timeoutMs, fault } = world;
  await Promise.all([loadLocks(), loadWatches()]);
  const delayMs = world.roundTripMs / 4;
  const fast = { delayMs, mbit: Infinity };
  const s = new Story(seed, {
    nodes,
    connection: fast,
    hasRing: op.startsWith("ring"),
    settings: { maxValueBytes: 8e6 + 100 },
  });
  const { cluster } = s;
  await s.leader();
  await s.wait(3000);
  const leader = await s.leader();
  const open = (name: string): SimulatedClient => cluster.client(name, timeoutMs);
  const [judge, holder] = [open("judge"), open("holder")];
  const senders = Array.from({ length: world.senders }, (_, at) => open(`c${at}`));
  if (world.isShared) for (const { bus } of senders) bus.host = holder.bus;
  const value = new Uint8Array(bytes);
  const counts = { n: nodes, r: Math.min(2, nodes), w: Math.min(2, nodes) };
  const calls = {
    put: ({ api }: SimulatedClient, key: string) => api.ensemble(ensembleName).put(key, value),
    get: ({ api }: SimulatedClient) => api.ensemble(ensembleName).get("stored"),
    "ring put": ({ api }: SimulatedClient, key: string) => api.ring("b").put(key, value, { n: nodes, w: counts.w }),
    "ring get": ({ api }: SimulatedClient) => api.ring("b").get("stored", { n: nodes, r: counts.r }),
  };
  if (op.endsWith("get")) await s.settle<unknown>(calls[op === "get" ? "put" : "ring put"](judge, "stored"));
  const lock: Lock = await s.settle(holder.ensemble.acquire("lock"));
  const watched = new Set<string>();
  const watch = async () => {
    for await (const event of holder.ensemble.watch({ prefix: "k/" }))
      if (event.type === "put") watched.add(event.entry.key);
  };
  const breaches: string[] = [];
  if (world.isWatched) watch().catch((error) => breaches.push(`the watch has ended: ${error}`));
  await s.wait(2000);

  const nodeLinks = cluster.nodeNames.map((name) => [name, { delayMs, mbit: world.nodeMbit }]);
  cluster.network.limits = {
    ...Object.fromEntries(nodeLinks),
    clients: { delayMs, mbit: world.clientMbit },
    holder: { delayMs, mbit: world.holderMbit ?? world.clientMbit },
    judge: fast,
  };
  const epoch = s.epochOf(leader);
  const beganMs = s.nowMs;
  const victims = fault.startsWith("senders") ? senders.filter((_, at) => at % 3 === 1) : [];
  const ends = new Map<string, string>();
  const load = senders.flatMap((sender) =>
    Array.from({ length: world.calls }, (_, at) => {
      const key = `k/${sender.name}/${at}`;
      const call = (calls[op](sender, key) as Promise<unknown>).then(
        () => "ok",
        (error) => error.code,
      );
      return victims.includes(sender) ? Promise.resolve() : call.then((end) => ends.set(key, end));
    }),
  );
  await s.wait(3 * world.roundTripMs + 5);
  const clocks = fault === "node pauses" ? [cluster.host(leader).running!.clock] : victims.map(({ clock }) => clock);
  for (const clock of clocks) clock[fault === "senders die" ? "kill" : "pause"]();
  if (fault === "senders die") for (const { bus } of victims) bus.dropSubscriptions();
  else cluster.at(s.nowMs + pauseMs, () => clocks.forEach((clock) => clock.resume()));
  await s.settle(Promise.all(load), 2 * timeoutMs);
  const tookMs = s.nowMs - beganMs;
  await s.wait(12_000);

  if (lock.signal.aborted) breaches.push("the lock is lost");
  if (fault !== "node pauses" && s.epochOf(leader) !== epoch) breaches.push("there was an election");
  for (const { name, why } of cluster.network.overruns) breaches.push(`${why} has closed the connection of ${name}`);
  const tally: Record<string, number> = {};
  for (const end of ends.values()) tally[end] = (tally[end] ?? 0) + 1;
  const known = op.endsWith("put") ? ["ok", "UNAVAILABLE"] : ["ok", "UNAVAILABLE", "TIMEOUT"];
  for (const end of Object.keys(tally)) if (!known.includes(end)) breaches.push(`calls have ended with ${end}`);
  if (op === "put") {
    cluster.network.limits = { clients: fast };
    const stored = new Set<string>();
    const list = async () => {
      for await (const { key } of judge.ensemble.list({ prefix: "k/" }, { values: false })) {
        stored.add(key);
        // Virtual time would otherwise run ahead of this long chain of promises.
        cluster.time.settled();
      }
    };
    await s.settle(list());
    const isWrong = ([key, end]: [string, string]) => end !== "UNKNOWN_OUTCOME" && stored.has(key) !== (end === "ok");
    if ([...ends].some(isWrong)) breaches.push("a put's outcome is not what the store has");
    if (world.isWatched) await s.until("the watch has all keys", () => watched.size >= stored.size, 120_000);
  }
  breaches.push(...cluster.violations.map(({ judge: by, what }) => `${by}: ${what}`));
  return { breaches, ends: tally, tookMs };
}
