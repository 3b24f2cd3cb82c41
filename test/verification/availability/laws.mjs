/** Checks the five laws of availability (docs/reference/GUARANTEES.md) in one world. */
import { burst, get, put, ringGet, ringPut, steady } from "../../releases/same-work/streams.mjs";
import {
  backlogMs,
  failoverMs,
  lastCommitMs,
  leastShareOfCalls,
  maxElections,
  noticesMs,
  pageGapMs,
  putMs,
  readSilenceMs,
  recoveryMs,
  ringFailoverMs,
  timeoutOf,
  ttlOf,
} from "./bounds.mjs";
import { probeGapMs, RunningWorld } from "./running-world.mjs";

const loadSeconds = 3;

/** Complains unless nearly all calls of a stream have succeeded within `withinMs`, whatever their timeout was. */
function* unserved(name, { count, latenciesMs, errors }, withinMs) {
  const served = latenciesMs.filter((ms) => ms <= withinMs).length;
  if (served < leastShareOfCalls * count)
    yield `${served} of ${count} ${name} succeed within ${withinMs} ms; errors: ${JSON.stringify(errors)}`;
}

/** One miss among fewer than 100 calls does not tell whether 99 % succeed, so the load then goes on until it does. */
async function* servesStreams(run, world, withinMs) {
  const totals = [];
  const missesOf = ({ count, latenciesMs, dueMs }) => count - latenciesMs.filter((ms) => ms <= dueMs).length;
  const isShort = (total) => total.count - missesOf(total) < leastShareOfCalls * total.count;
  do {
    const results = run.load(world, loadSeconds);
    await run.wait(1000 * loadSeconds + 2 * withinMs, () => results.every(([, { open }]) => open === 0));
    for (const [at, [{ name, steps }, { count, latenciesMs, errors }]] of results.entries()) {
      const total = (totals[at] ??= { name, dueMs: steps * withinMs, count: 0, latenciesMs: [], errors: {} });
      total.count += count;
      total.latenciesMs.push(...latenciesMs);
      for (const [code, times] of Object.entries(errors)) total.errors[code] = (total.errors[code] ?? 0) + times;
    }
  } while (totals.some(isShort) && totals.filter(isShort).every((total) => missesOf(total) === 1));
  for (const total of totals) yield* unserved(total.name, total, total.dueMs);
}

async function* servesLoad(run, world) {
  const withinMs = timeoutOf({ ...world, timeoutMs: Math.min(world.timeoutMs, 5000) });
  yield* servesStreams(run, world, withinMs);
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

/** Returns the time from the start of one node's fault until an ensemble serves again. */
function outageMs(given, kind, { led }, ensemble, elections) {
  if (!led.includes(ensemble) && elections === 0) return 0;
  // The puts of another ensemble keep the disks busy, so each write waits for a running one.
  const world = ensemble === "demo" ? given : { ...given, fsyncMs: 2 * given.fsyncMs };
  // A disk hangs from its next write on, and only the puts of `demo` let a node compare it with others.
  const diskNoticeMs = probeGapMs + noticesMs[led.includes("demo") ? "lateWrite" : "hungWrite"](world);
  const noticeMs = kind.includes("disk") ? diskNoticeMs : noticesMs.silence(world);
  return failoverMs(world, Math.min(maxElections, Math.max(1, elections)), noticeMs) + lastCommitMs(world);
}

/** Lets `ms` of one node's fault pass, and judges each call of the bystander that is due within that time. */
async function* servesBystander(run, world, kind, fault, ms) {
  const probes = run.probe(ms);
  await run.wait(ms);
  const outageOf = (ensemble) => outageMs(world, kind, fault, ensemble, fault.elections[ensemble]());
  for (const ensemble of run.ensembles) {
    const elections = fault.elections[ensemble]();
    // A new leader of `demo` replicates each key again that is read, which fills the link for all that its node leads.
    const sharesLeader = run.cluster.leader(ensemble) === run.cluster.leader();
    const outage = outageOf(ensemble) || (sharesLeader ? outageOf("demo") : 0);
    run.onElections(elections, fault.led.includes(ensemble) && elections > 0);
    for (const { name, calls, steps, isWrite, readsPage } of probes.filter((probe) => probe.ensemble === ensemble)) {
      // All other calls begin with a read.
      const foundAtMs = outage + (outage === 0 || name === "puts" ? 0 : readSilenceMs);
      // The pages that three streams have asked for meanwhile are read one after the other.
      const pages = readsPage ? (3 * foundAtMs) / Math.max(probeGapMs, pageGapMs(world)) : 0;
      const servesAtMs = foundAtMs + pages * world.fsyncMs;
      const dueMs = ({ beganMs }) => Math.max(beganMs, servesAtMs) + steps * timeoutOf({ ...world, timeoutMs: 100 });
      // A write that the old leader may have received can fail.
      const mayFail = ({ beganMs }) => isWrite && beganMs < servesAtMs;
      const isServed = (call) => call.endedMs <= dueMs(call) && (call.code === undefined || mayFail(call));
      const missed = calls.filter((call) => dueMs(call) < ms && !isServed(call));
      if (missed.length === 0) continue;
      const [{ beganMs, endedMs, code = "a result" }] = missed;
      const end = endedMs === Infinity ? "no result" : `${code} at ${Math.round(endedMs)} ms`;
      const first = `one from ${Math.round(beganMs)} ms is due at ${Math.round(dueMs(missed[0]))} ms, and has ${end}`;
      yield `${missed.length} of ${calls.length} ${name} are not served after "${kind}" and ${elections} elections: ${first}`;
    }
  }
}

/** A quiet world has no probes, because its nodes are to remember their last writes. */
async function* survives(run, world, { kind, ms }) {
  const fault = await run.beginFault(kind, ms, ms);
  if (fault.faulty === undefined || world.isQuiet) await run.wait(ms);
  else yield* servesBystander(run, world, kind, fault, ms);
  fault.end();
}

/** The fault stays until the other nodes have served the full load. */
async function* servesWithoutOneNode(run, world, kind) {
  const ms = failoverMs(world) + recoveryMs;
  const fault = await run.beginFault(kind, ms, 1000);
  // Each client finds a silent node by its own ring calls, which take turns among the nodes.
  const ringGets = steady(1, world.features.includes("ring") ? 2 * world.nodes : 0, ringGet({ timeoutMs: 60_000 }));
  const rings = run.clients.map((client) => run.offer(ringGets, [client]));
  yield* servesBystander(run, world, kind, fault, ms);
  for (const ring of rings) yield* unserved("first ring gets", ring, ringFailoverMs(world));
  yield* servesLoad(run, world);
  fault.end();
}

/** The leader loses power, so NATS does not report that it is gone. */
async function* failsOver(run, world) {
  const afterwardsMs = lastCommitMs(world) + backlogMs(world);
  const longestMs = failoverMs(world) + afterwardsMs;
  const options = { timeoutMs: Math.max(world.timeoutMs, 2 * longestMs) };
  const { openCount: count, openKind: kind } = world;
  const { leader } = await run.roles();
  const countElections = run.countElections("demo", leader);
  run.cluster.crash(leader, 600_000);
  const open = run.record(
    burst(count, kind === "gets" ? ({ store }, n) => store.get(`${n}`, options) : put(1, options)),
  );
  const probes = run.record(steady(10, longestMs / 1000, put(2, options)));
  const ringCall = (client, n) => (n % 2 === 0 ? ringGet(options) : ringPut(1, options))(client, n);
  const ring = run.offer(steady(100, world.features.includes("ring") ? 0.1 : 0, ringCall));
  const endsBy = (ms) => (call) => call.endedMs <= ms;
  const succeedsBy = (ms) => (call) => call.endedMs <= ms && call.code === undefined;
  await run.wait(longestMs, () => probes.some(succeedsBy(longestMs)) && open.every(endsBy(longestMs)));
  const elections = countElections();
  const boundMs = Math.min(longestMs, failoverMs(world, elections) + afterwardsMs);
  const within = `within ${boundMs} ms, with ${elections} elections`;
  run.onElections(elections, true);
  if (!probes.some(succeedsBy(boundMs))) yield `no put succeeds ${within}`;
  // A put that the leader may have received ends with UNKNOWN_OUTCOME.
  const served = open.filter(
    kind === "gets" ? succeedsBy(Math.min(longestMs, boundMs + readSilenceMs)) : endsBy(boundMs),
  ).length;
  if (served < (kind === "gets" ? leastShareOfCalls : 1) * count)
    yield `${served} of ${count} open ${kind} are served ${within}`;
  await run.wait(ringFailoverMs(world), () => ring.open === 0);
  yield* unserved("ring calls", ring, ringFailoverMs(world));
}

/**
 * Runs a world on a build.
 * @param onElections gets the number of an ensemble's elections during a fault, and whether its leader was replaced for it.
 * @returns a line for each breach, which begins with the name of its law.
 */
export async function brokenLaws(build, world, onLog, onElections = () => {}) {
  const run = Object.assign(new RunningWorld(build, world, onLog), { onElections });
  const broken = [];
  async function judge(law, complaints) {
    for await (const complaint of complaints) broken.push(`${law}: ${complaint}`);
  }

  await run.begin();
  await judge("calm", servesLoad(run, world));
  if (world.lastingFault !== undefined) {
    await judge("minority", servesWithoutOneNode(run, world, world.lastingFault));
    // The next fault leaves a minority faulty only when this node has caught up.
    await run.wait(2000);
    await run.wait(recoveryMs, () => run.isWhole());
  }
  for (const fault of world.faults) {
    await judge("minority", survives(run, world, fault));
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
