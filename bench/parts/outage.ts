/** Measures how long a writer waits when the leader is killed or stopped. */
import { keyOf } from "../keys.ts";
import { durableSystems, type Part, required, type Turn } from "../part.ts";
import type { Sizes } from "../sizes.ts";
import { Writer } from "../writer.ts";

const paceMs = 5;
/** This many puts are acknowledged before the signal, and again after the leader has exited. */
const surroundingPuts = 100;

const rounds = ({ trials, block }: Sizes): number => Math.ceil(trials / block);

async function causeOutages(turn: Turn, signal: "SIGKILL" | "SIGTERM"): Promise<void> {
  const cluster = required((await turn.start()).cluster);
  const { trials, block } = turn.sizes;
  for (let left = Math.min(block, trials - turn.round * block); left > 0; left -= 1) {
    await cluster.settled();
    const writer = new Writer((n) => cluster.put(keyOf(n)), paceMs);
    await writer.more(surroundingPuts);
    const leader = await cluster.leader();
    await writer.more(surroundingPuts / 2);
    writer.forget();
    const signalledMs = performance.now();
    await leader.end(signal);
    const firstPutMs = (await writer.firstAfter(signalledMs)) - signalledMs;
    await writer.firstAfter(performance.now());
    await writer.more(surroundingPuts);
    if (signal === "SIGKILL") turn.record("failover", "SIGKILL of the leader to the next put, ms", firstPutMs);
    else turn.record("stop", "SIGTERM to the leader, longest gap between puts, ms", writer.longestGapMs(signalledMs));
    const stopped = writer.stop();
    // Only a further trial has to wait for the timeouts of the lost puts.
    if (left === 1) return;
    leader.startAgain();
    await stopped;
  }
}

export const failover: Part = {
  name: "failover",
  systems: durableSystems,
  otherSystems: ["jetstream"],
  rounds,
  methods: () => ({
    failover: `The benchmark kills the leader, and measures how long writes are unavailable.
      The client starts a put every ${paceMs} ms without waiting for earlier puts, so a put that hangs until its timeout does not lengthen the result.
      The outage ends when a put that started after the SIGKILL is acknowledged. Quorate's \`nats-server\` stays up. The circuit breaker of etcd's client is turned off, so that the client keeps sending requests after failures.`,
  }),
  measure: (turn) => causeOutages(turn, "SIGKILL"),
};

export const stop: Part = {
  name: "stop",
  systems: ["quorate"],
  otherSystems: ["jetstream-sync", "etcd", "jetstream"],
  rounds,
  methods: () => ({
    stop: `On SIGTERM, the leader transfers its leadership to another node and exits.
      Meanwhile the client starts a put every ${paceMs} ms, and records the longest time between two acknowledgements.`,
  }),
  measure: (turn) => causeOutages(turn, "SIGTERM"),
};
