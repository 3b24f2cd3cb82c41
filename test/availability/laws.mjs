/** Checks the four laws of availability (docs/reference/GUARANTEES.md) in one world. */
import { burst, get, put, ringGet, ringPut, steady } from "../releases/same-work/streams.mjs";
import {
  backlogMs,
  failoverMs,
  leastShareOfCalls,
  putMs,
  recoveryMs,
  ringFailoverMs,
  timeoutOf,
  ttlOf,
} from "./bounds.mjs";
import { RunningWorld } from "./running-world.mjs";

const loadSeconds = 3;

/** Complains unless nearly all calls of a stream have succeeded within `withinMs`, whatever their timeout was. */
function* unserved(name, { count, latenciesMs, errors }, withinMs) {
  const served = latenciesMs.filter((ms) => ms <= withinMs).length;
  if (served < leastShareOfCalls * count)
    yield `${served} of ${count} ${name} succeed within ${withinMs} ms; errors: ${JSON.stringify(errors)}`;
}

async function* servesLoad(run, world) {
  const withinMs = timeoutOf({ ...world, timeoutMs: Math.min(world.timeoutMs, 5000) });
  const results = run.load(world, loadSeconds);
  await run.wait(1000 * loadSeconds + 2 * withinMs, () => results.every(([, { open }]) => open === 0));
  // A lock is acquired and released.
  for (const [name, result] of results) yield* unserved(name, result, name === "locks" ? 2 * withinMs : withinMs);
  if (!world.features.includes("watches")) return;
  const value = run.cluster.nowMs;
  run.offer(burst(1, ({ store }) => store.put("watched", value)));
  await run.wait(withinMs, () => run.watched === value);
  if (run.watched !== value) yield `the watch lacks a change after ${withinMs} ms`;
}

/** Disks that all become slow are no outage: puts take longer, and reads do not. */
async function* servesOnSlowDisks(run, world, slow) {
  const seconds = (4 * putMs(slow)) / 1000;
  await run.complete(1, get({ timeoutMs: 60_000 }));
  run.setFsync(slow.fsyncMs);
  const puts = run.offer(steady(2, seconds, put(100, { timeoutMs: timeoutOf(slow) })));
  const gets = run.offer(steady(2, seconds, get({ timeoutMs: timeoutOf(world) })));
  await run.wait(1000 * seconds + timeoutOf(slow), () => puts.open + gets.open === 0);
  yield* unserved("puts on slow disks", puts, timeoutOf(slow));
  yield* unserved("gets on slow disks", gets, timeoutOf(world));
}

function* keepsSessions({ sessions }) {
  const ended = sessions.filter(({ isAlive }) => !isAlive).length;
  if (ended > 0) yield `${ended} of ${sessions.length} sessions of ${sessions[0].ttlMs} ms have ended`;
}

/** The leader loses power, so NATS does not report that it is gone. */
async function* failsOver(run, world) {
  const boundMs = failoverMs(world) + backlogMs(world);
  const options = { timeoutMs: Math.max(world.timeoutMs, 2 * boundMs) };
  const { openCount: count, openKind: kind } = world;
  run.cluster.crash((await run.roles()).leader, 600_000);
  const open = run.offer(
    burst(count, kind === "gets" ? ({ store }, n) => store.get(`${n}`, options) : put(1, options)),
  );
  const probes = run.offer(steady(10, boundMs / 1000, put(2, options)));
  const ringCall = (client, n) => (n % 2 === 0 ? ringGet(options) : ringPut(1, options))(client, n);
  const ring = run.offer(steady(100, world.features.includes("ring") ? 0.1 : 0, ringCall));
  await run.wait(boundMs, () => probes.latenciesMs.length > 0 && open.open + ring.open === 0);
  if (probes.latenciesMs.length === 0) yield `no put succeeds within ${boundMs} ms`;
  // A put that the leader may have received ends with UNKNOWN_OUTCOME.
  if (kind === "gets") yield* unserved("open gets", open, boundMs);
  else if (open.open > 0) yield `${open.open} of ${count} open puts have no result after ${boundMs} ms`;
  await run.wait(ringFailoverMs(world), () => ring.open === 0);
  yield* unserved("ring calls", ring, ringFailoverMs(world));
}

/** Runs a world on a build. @returns a line for each breach, which begins with the name of its law. */
export async function brokenLaws(build, world, onLog) {
  const run = new RunningWorld(build, world, onLog);
  const broken = [];
  async function judge(law, complaints) {
    for await (const complaint of complaints) broken.push(`${law}: ${complaint}`);
  }

  await run.begin();
  await judge("calm", servesLoad(run, world));
  for (const fault of world.faults) {
    await run.suffer(fault);
    // Two outages count as one unless a renewal fits between them.
    await run.wait(failoverMs(world) + 2000);
  }
  await run.wait(recoveryMs - 2000);
  if (!world.isQuiet) await judge("recovery", servesLoad(run, world));
  const today = { ...world, fsyncMs: world.fsyncMs + world.slowdownMs };
  if (world.slowdownMs > 0) await judge("calm", servesOnSlowDisks(run, world, today));
  const isBrief = 2 * failoverMs(today) <= ttlOf(world);
  if (!isBrief) await judge("sessions", keepsSessions(run));
  await judge("failover", failsOver(run, today));
  if (isBrief) await judge("sessions", keepsSessions(run));
  return [...broken, ...run.cluster.violations.map(({ what }) => `safety: ${what}`)];
}
