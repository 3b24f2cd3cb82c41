/** Measures members that are far apart or share a narrow link, also under more load than they can serve. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { keyOf } from "../keys.ts";
import { durableSystems, elapsedMs, type Part, required, type Turn } from "../part.ts";
import { Links } from "../systems/links.ts";
import { type NearClient, requestTimeoutMs, value } from "../systems/system.ts";

const roundTripsMs = [2, 30, 80];
const narrow = { mbit: 40, roundTripMs: 30 };
const overloadBytes = 100_000;
/** The puts a second that fit into the narrow link, with a copy for each of two followers. */
const capacity = (narrow.mbit * 1e6) / (2 * 8 * overloadBytes);
/** The durations of the loads on the narrow link, as multiples of `--seconds`. */
const writersLength = 4;
const overloadLength = 12;
const recoveredMs = 500;
const maxRecoveryMs = 20_000;

function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

async function measureDistance(turn: Turn, { put }: NearClient, links: Links): Promise<void> {
  const putAny = (n: number): Promise<unknown> => put(keyOf(n % 1000), value);
  await turn.warmUp(putAny);
  for (const roundTripMs of roundTripsMs) {
    links.roundTripMs = roundTripMs;
    const record = (row: string, figure: number): void => turn.record("distance", `${roundTripMs} ms: ${row}`, figure);
    record("put, 1 caller, p50, ms", (await turn.load(1, putAny)).p50Ms);
    record("puts of many keys, 64 callers, per second", (await turn.load(64, putAny)).perSecond);
    record("puts of one key, 64 callers, per second", (await turn.load(64, () => put("hot", value))).perSecond);
  }
}

/** Returns the successes a second. Unlike `Turn.load`, it takes a load without any success for a result. */
async function closedLoop(writers: number, ms: number, put: (n: number) => Promise<unknown>): Promise<number> {
  const endMs = performance.now() + ms;
  let successes = 0;
  const write = async (_: unknown, n: number): Promise<void> => {
    while (performance.now() < endMs) {
      if (await succeeds(put(n))) successes += 1;
      else await delay(50);
    }
  };
  const tookMs = await elapsedMs(() => Promise.all(Array.from({ length: writers }, write)));
  return (1000 * successes) / tookMs;
}

/** Returns the successes a second in the second half of the time, when the queues have filled. */
async function openLoop(perSecond: number, ms: number, put: (n: number) => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  let successes = 0;
  const count = (isOk: boolean): void => {
    if (isOk && performance.now() > beganMs + ms / 2) successes += 1;
  };
  for (let n = 0; performance.now() < beganMs + ms; await delay(5))
    for (; n < (perSecond * (performance.now() - beganMs)) / 1000; n += 1) void succeeds(put(n)).then(count);
  return (2000 * successes) / ms;
}

/** Returns the time until the start of the first put that succeeds promptly. */
async function recoveryMs({ put }: NearClient): Promise<number> {
  const beganMs = performance.now();
  for (let atMs = 0; atMs < maxRecoveryMs; atMs = performance.now() - beganMs) {
    const [isPrompt] = await Promise.all([
      Promise.race([succeeds(put("probe", randomBytes(overloadBytes / 10))), delay(recoveredMs, false)]),
      delay(50),
    ]);
    if (isPrompt) return atMs;
  }
  return maxRecoveryMs;
}

async function measure(turn: Turn, links: Links): Promise<void> {
  const cluster = required((await turn.start(links)).cluster);
  const record = (row: string, figure: number): void => turn.record("narrow", row, figure);
  /** Each case begins with a settled cluster, and with a client beside its present leader. */
  const withClient = async (work: (client: NearClient) => Promise<void>): Promise<void> => {
    await cluster.settled();
    const client = await cluster.besideLeader();
    try {
      await work(client);
    } finally {
      await client.close();
    }
  };
  const onNarrowLink = (name: string, work: (client: NearClient) => Promise<void>): Promise<void> =>
    withClient(async (client) => {
      const term = await client.term();
      Object.assign(links, narrow);
      await work(client);
      links.mbit = Infinity;
      record(`${name}: elections`, (await client.term()) - term);
    });
  await withClient((client) => measureDistance(turn, client, links));
  for (const [name, writers] of [["1 writer of 500 kB", 1] as const, ["8 writers of 500 kB", 8] as const])
    await onNarrowLink(name, async ({ put }) => {
      const write = (n: number): Promise<unknown> => put(keyOf(n), randomBytes(500_000));
      record(`${name}: puts per second`, await closedLoop(writers, writersLength * turn.sizes.ms, write));
    });
  await onNarrowLink("overload", async (client) => {
    const write = (n: number): Promise<unknown> => client.put(keyOf(n), randomBytes(overloadBytes));
    const served = await openLoop(3 * capacity, overloadLength * turn.sizes.ms, write);
    record("overload: successes, % of the capacity", (100 * served) / capacity);
    record("overload: recovery, ms", await recoveryMs(client));
  });
}

export const network: Part = {
  name: "network",
  systems: durableSystems,
  methods: ({ ms }) => ({
    distance: `Proxies on loopback delay the traffic between any two members by the round-trip time that each row names. The client reaches the leader without a delay.
      Each node of Quorate has its own \`nats-server\`, and the connections between these servers pass through the proxies.`,
    narrow: `All traffic between the members shares ${narrow.mbit} Mbit/s, with round trips of ${narrow.roundTripMs} ms. Values are incompressible random bytes, and calls time out after ${requestTimeoutMs / 1000} s.
      In the rows for writers, each writer sends one put after another for ${(writersLength * ms) / 1000} s. In the rows for overload, the client starts ${3 * capacity} puts of ${overloadBytes / 1000} kB a second for ${(overloadLength * ms) / 1000} s, which is three times what the link can carry. Successful puts are counted only in the second half of the overload, when the queues have filled.
      Recovery is the time from the end of the overload until a put of ${overloadBytes / 10_000} kB takes less than ${recoveredMs} ms. The benchmark stops waiting after ${maxRecoveryMs / 1000} s, so a result of ${maxRecoveryMs.toLocaleString("en")} ms means that the system had not recovered by then.`,
  }),
  measure: (turn) => {
    const links = new Links();
    return measure(turn, links).finally(() => links.close());
  },
};
