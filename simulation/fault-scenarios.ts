/**
 * Fault scenarios: coordinated faults that decide which node misses which frames, and when nodes crash and return.
 * Targets are roles, such as the leader. Durations are drawn near the protocol's timeouts, so one scenario has many
 * variants, most of them harmless.
 */
import type { Settings } from "#protocol/settings";
import {
  leaderRole,
  type Fault,
  type FaultKind,
  type ScenarioDraw,
  type ScenarioMaker,
  type FaultTarget,
} from "./faults.ts";
import { frameKinds, type FrameKind, type FramePick } from "./frame-rules.ts";
import type { SeededRandom } from "./random.ts";

/** The frames that followers receive from an idle leader. */
const contact: readonly FrameKind[] = ["commit", "beat"];

const leader = leaderRole;
/**
 * How long the simulated NATS server takes to notice a crash. It outlasts a scenario, so senders get no `undelivered`
 * report.
 */
const unnoticedMs = 10_000;

/** Collects the faults of one scenario. */
class ScenarioBuilder {
  readonly faults: Omit<Fault, "id">[] = [];
  readonly others: readonly FaultTarget[];
  readonly #draw: ScenarioDraw;

  constructor(draw: ScenarioDraw) {
    this.#draw = draw;
    this.others = Array.from({ length: draw.nodes - 1 }, (_, index): FaultTarget => `other${index + 1}`);
  }

  add(kind: FaultKind, fromMs: number, forMs: number, nodes: readonly FaultTarget[], more: Partial<Fault> = {}): void {
    const { scene } = this.#draw;
    const times = { atMs: Math.floor(scene.atMs + fromMs), forMs: Math.floor(forMs) };
    this.faults.push({ kind, ...times, nodes, amount: 0, scene, ...more });
  }

  /** Isolates a node, usually in both directions and sometimes in only one. */
  isolate(target: FaultTarget, fromMs: number, forMs: number, more: Partial<Fault> = {}): void {
    const { random } = this.#draw;
    this.add("isolate", fromMs, forMs, [target], { amount: random.chance(0.8) ? 0 : random.between(1, 2), ...more });
  }

  /** Crashes a node for `downMs`. Usually the server does not notice the crash. */
  restart(target: FaultTarget, fromMs: number, downMs: number, more: Partial<Fault> = {}): void {
    const amount = this.#draw.random.chance(0.7) ? unnoticedMs : 0;
    this.add("crash", fromMs, downMs, [target], { amount, ...more });
  }

  frames(
    act: "lose" | "hold" | "again",
    fromMs: number,
    forMs: number,
    frames: FramePick,
    more: Partial<Fault> = {},
  ): void {
    this.add(act, fromMs, forMs, [], { frames, ...more });
  }
}

function scenario(make: (builder: ScenarioBuilder, draw: ScenarioDraw) => number): ScenarioMaker {
  return (draw) => {
    const builder = new ScenarioBuilder(draw);
    const forMs = make(builder, draw);
    return { faults: builder.faults, forMs };
  };
}

/** Draws a duration in milliseconds that is close to one of the protocol's timeouts, or very short. */
function near(random: SeededRandom, { tickMs, leaseMs, followerTimeoutMs, quorumTimeoutMs }: Settings): number {
  const times = [tickMs, leaseMs / 2, leaseMs, followerTimeoutMs / 2, followerTimeoutMs, followerTimeoutMs * 1.4];
  const ms = random.pick([...times, Math.min(quorumTimeoutMs, 1500), random.below(40)]);
  return Math.floor(ms * (0.8 + random.unit() * 0.4));
}

/** Draws a duration that is long enough for another node to be elected and to lead for a while. */
function untilOthersLead(random: SeededRandom, { followerTimeoutMs, electionJitterMs }: Settings): number {
  return followerTimeoutMs + electionJitterMs + random.between(100, 1000);
}

const quick = (random: SeededRandom): number => random.between(2, 12);

/**
 * The leader is cut off from its followers one after another, and one follower restarts meanwhile. Tests that a peer
 * honours the lease of a leader that it can no longer reach (PROTOCOL R11, R19, P5).
 */
export const losesFollowers = scenario((builder, { random, settings }) => {
  const [first = "", ...rest] = builder.others;
  const { leaseMs, followerTimeoutMs } = settings;
  const laterMs = random.pick([
    0,
    0,
    followerTimeoutMs * (0.9 + random.unit() * 0.6),
    leaseMs * (1 + random.unit() * 0.5),
    near(random, settings),
  ]);
  const forMs = laterMs + untilOthersLead(random, settings);
  builder.add("cut", 0, forMs, [leader, first]);
  if (rest.length > 0) builder.add("cut", laterMs, forMs - laterMs, [leader, ...rest]);
  if (random.chance(0.85)) {
    const fromMs = random.chance(0.8) ? laterMs : near(random, settings);
    // The downtime is either very short, or long enough that the other follower has had no recent contact with the
    // leader.
    const downMs = random.pick([
      quick(random),
      quick(random),
      (followerTimeoutMs / 2) * (0.95 + random.unit() * 0.3),
      Math.min(700, near(random, settings)),
    ]);
    builder.restart(random.chance(0.7) ? random.pick(rest.length > 0 ? rest : [first]) : first, fromMs, downMs);
  }
  if (random.chance(0.2)) {
    const rate = settings.clockDrift * 0.999;
    builder.add("clockRate", 0, forMs, [leader], { amount: 1 - rate });
    builder.add("clockRate", 0, forMs, builder.others, { amount: 1 + rate });
  }
  return forMs;
});

/**
 * The followers' replies are lost, or delayed until another node leads, and the leader is isolated meanwhile. The
 * effect resembles a pause of the leader (PROTOCOL R2, R8, R9, R19, P4).
 */
export const lateAnswers = scenario((builder, { random, settings }) => {
  const { others } = builder;
  // Reads rely on lease grants, or on `checkEpoch` replies if there is no lease.
  const hasLease = settings.trustLease && settings.leaseMs > 0;
  const confirms: readonly FrameKind[] = hasLease ? ["granted", "beatReply"] : ["ok"];
  const kinds = random.pick<readonly FrameKind[]>([
    confirms,
    confirms,
    ["stored"],
    ["granted", "beatReply", "ok", "stored"],
  ]);
  // A late grant is dangerous after it arrives, and a late check until it arrives, so the latter is delayed for longer.
  const delayMs = !hasLease ? random.between(50, 700) : random.between(5, random.pick([100, 500]));
  const cutAfterMs = random.pick([quick(random), random.below(150), near(random, settings)]);
  const leadMs = cutAfterMs + untilOthersLead(random, settings);
  const forMs = leadMs + random.between(200, 900);
  const frames = { from: others, to: [leader], kinds };
  const how = random.below(10);
  if (how < 2) builder.frames("lose", 0, forMs, frames);
  else if (how < 4) builder.frames("hold", 0, random.between(10, 60), frames);
  else
    builder.frames("hold", 0, leadMs + 700, frames, {
      until: { frames: { from: others, kinds: ["commit"] }, delayMs },
    });
  if (random.chance(0.3))
    builder.frames("lose", random.below(40), forMs, { from: [leader], to: others, kinds: ["put"] });
  // Isolate the leader only once a reply is in flight.
  const when = { frames, delayMs: random.pick([0, quick(random)]), withinMs: leadMs };
  if (random.chance(0.7)) builder.add("isolate", 0, leadMs, [leader], { when });
  else builder.add("isolate", cutAfterMs, forMs - cutAfterMs, [leader]);
  return forMs;
});

/**
 * Some followers are cut off from the leader. Another receives the leader's messages late, and most of its replies are
 * lost. It has promised another candidate by the time the old leader's messages arrive (PROTOCOL R3, R6).
 */
export const lateOrders = scenario((builder, { random, settings }) => {
  const [deaf = "", ...away] = builder.others;
  const { tickMs, followerTimeoutMs } = settings;
  const fromMs = random.pick([
    tickMs,
    tickMs * random.unit(),
    (followerTimeoutMs / 2) * random.unit(),
    (followerTimeoutMs / 2) * random.unit(),
    near(random, settings),
  ]);
  const forMs = fromMs + untilOthersLead(random, settings) + 300;
  builder.add("cut", 0, forMs, [leader, ...away]);
  const kinds = random.pick<readonly FrameKind[]>([
    contact,
    contact,
    contact,
    ["put"],
    [...contact, "put"],
    ["newEpoch", ...contact],
  ]);
  // The new leader's messages are either delayed too, or lost. If they are lost, the follower keeps receiving only the
  // old leader's.
  const isLost = random.chance(0.6);
  const until = {
    frames: { from: away, kinds: ["commit" as const] },
    delayMs: isLost ? random.between(20, 150) : random.between(0, random.pick([5, 20, 60])),
  };
  builder.frames(
    "hold",
    fromMs,
    forMs - fromMs,
    isLost ? { from: [leader], to: [deaf], kinds } : { to: [deaf], kinds },
    {
      until,
    },
  );
  if (isLost) builder.frames("lose", fromMs, forMs - fromMs, { from: away, to: [deaf], kinds: contact });
  if (random.chance(0.85)) {
    const allBut = random.pick<readonly FrameKind[]>([
      ["granted"],
      ["granted"],
      ["granted"],
      ["granted", "stored", "ok"],
    ]);
    builder.frames("lose", fromMs, forMs - fromMs + 200, { from: [deaf], to: [leader], allBut });
  }
  return forMs + random.between(0, 400);
});

/**
 * A write reaches one follower after a later write, which another follower misses. Then the leader is isolated
 * (PROTOCOL R18).
 */
export const overtaken = scenario((builder, { random, settings }) => {
  const [behind = "", ...rest] = builder.others;
  const late = random.pick(rest.length === 0 ? [behind] : rest);
  const heldMs = random.between(5, 40);
  const afterMs = random.between(5, 120);
  const alone = heldMs + afterMs * (0.5 + random.unit());
  const forMs = alone + untilOthersLead(random, settings);
  builder.frames("hold", 0, heldMs, { from: [leader], to: [late], kinds: ["put"] }, { amount: afterMs });
  builder.add("cut", heldMs * random.pick([0, 1]), forMs, [leader, behind]);
  builder.add("isolate", alone, forMs - alone, [leader]);
  return forMs;
});

/**
 * A follower misses writes, and returns just as the leader fails. An up-to-date follower has just restarted, or has
 * lost stored objects (PROTOCOL R16, R20, R21).
 */
export const behindComesBack = scenario((builder, { random, settings }) => {
  const [behind = "", ...rest] = builder.others;
  const ahead = rest.at(-1) ?? behind;
  const awayMs = random.pick([700, near(random, settings) + 100]);
  const forMs = awayMs + untilOthersLead(random, settings) + 400;
  const goesMs = awayMs + random.pick([0, 0, -quick(random), quick(random), random.below(100)]);
  builder.add("isolate", 0, awayMs, [behind]);
  if (random.chance(0.7)) builder.add("isolate", goesMs, forMs - goesMs, [leader]);
  else builder.restart(leader, goesMs, forMs - goesMs);
  const downMs = random.pick([quick(random), random.between(10, 300)]);
  const againMs = goesMs + random.pick([0, 0, random.below(50)]);
  if (random.chance(0.5)) builder.add("loseObjects", againMs, downMs, [ahead], { amount: random.pick([1, 1, 0.5]) });
  else builder.restart(ahead, againMs, downMs);
  if (random.chance(0.3)) builder.frames("lose", 0, forMs, { from: [behind], to: [ahead], kinds: ["objects"] });
  return forMs;
});

/**
 * The leader is unreachable while the others hold an election. Just after one of them sends a binding message, it
 * restarts, the receiver is isolated, and the old leader returns (PROTOCOL R5, R7, R15, P1).
 */
export const relay = scenario((builder, { random, settings }) => {
  const { others } = builder;
  const forMs = untilOthersLead(random, settings) + 500;
  const kind = random.pick<FrameKind>([
    "promise",
    "ok",
    "ok",
    "granted",
    "stored",
    "prepare",
    "newEpoch",
    "commit",
    "put",
  ]);
  const frames: FramePick = { from: others, to: others, kinds: [kind] };
  const delayMs = random.pick([0, 0, 1, random.below(20), random.below(300)]);
  const when = { frames, delayMs, withinMs: forMs };
  const until = { frames, delayMs: delayMs + random.pick([0, 2, random.below(200)]) };
  if (random.chance(0.7)) builder.add("isolate", 0, forMs, [leader], { until });
  else builder.restart(leader, 0, forMs, { until });
  const isReply = !["prepare", "newEpoch", "commit", "put"].includes(kind);
  if (random.chance(0.8)) builder.restart(random.chance(0.8) ? "sender" : "receiver", 0, quick(random), { when });
  if (isReply ? random.chance(0.8) : random.chance(0.2))
    builder.add("isolate", 0, random.between(400, 1500), ["receiver"], { when });
  return forMs + random.between(400, 1200);
});

/**
 * The leader restarts. One member misses the next leader's announcement of its epoch, and that leader writes and then
 * restarts (PROTOCOL R5).
 */
export const lostNewEpoch = scenario((builder, { random, settings }) => {
  const { others } = builder;
  const deaf = random.pick([...others, leader]);
  const forMs = untilOthersLead(random, settings) + random.between(300, 1500);
  const all: readonly FrameKind[] = ["newEpoch", "commit", "put"];
  builder.frames("lose", 0, forMs, { to: [deaf], kinds: random.chance(0.6) ? all : random.shuffle(all).slice(0, 2) });
  builder.restart(leader, 0, random.pick([quick(random), near(random, settings)]));
  const frames: FramePick = {
    from: [leader, ...others],
    kinds: [random.pick<FrameKind>(["newEpoch", "put", "commit"])],
  };
  const fromMs = random.between(20, 60);
  const when = { frames, delayMs: random.pick([random.below(40), random.below(300)]), withinMs: forMs - fromMs };
  builder.restart("sender", fromMs, quick(random), { when });
  if (random.chance(0.5)) builder.frames("lose", 0, forMs, { to: [deaf], kinds: ["probed"] });
  return forMs + 300;
});

/**
 * The leader is isolated for about its quorum timeout, is reelected before the others have received its latest writes,
 * and is isolated again (PROTOCOL R1, R17).
 */
export const flaps = scenario((builder, { random, settings }) => {
  const { others } = builder;
  const awayMs = random.chance(0.6)
    ? Math.floor(settings.quorumTimeoutMs * (0.6 + random.unit() * 0.5))
    : near(random, settings);
  const backMs = random.between(200, 800);
  const forMs = awayMs + backMs + untilOthersLead(random, settings);
  builder.add("isolate", 0, awayMs, [leader]);
  const again: FramePick = { from: [leader], kinds: ["newEpoch"] };
  const until = { frames: again, delayMs: random.between(2, 40) };
  const kinds = random.pick<readonly FrameKind[]>([
    ["put"],
    ["put", "exchanging", "pages", "segments"],
    ["put", "exchanging", "pages", "segments", "objects"],
  ]);
  builder.frames("lose", awayMs, backMs, { from: [leader], to: others, kinds }, random.chance(0.7) ? { until } : {});
  const when = { frames: again, delayMs: random.between(10, 200), withinMs: backMs };
  builder.add("isolate", awayMs, forMs - awayMs - backMs, [leader], { when });
  return forMs;
});

/**
 * Client requests are delivered to a node a second time, after it has restarted and leads again (PROTOCOL R9,
 * P20).
 */
export const askedAgain = scenario((builder, { random }) => {
  const { others } = builder;
  const askMs = random.between(50, 400);
  const downMs = quick(random);
  const keptMs = random.between(50, 300);
  const forMs = askMs + keptMs + 2000;
  // Duplicates are held until that node leads after its restart, or for a fixed time.
  const until = { frames: { from: [leader], kinds: ["newEpoch" as const] }, delayMs: random.between(20, 200) };
  const frames: FramePick = { to: [leader], kinds: ["request"] };
  if (random.chance(0.7)) builder.frames("again", 0, forMs, frames, { until });
  else builder.frames("again", 0, askMs, frames, { amount: random.between(200, 1500) });
  if (random.chance(0.8)) builder.restart(leader, askMs, downMs);
  if (random.chance(0.7)) for (const other of others) builder.restart(other, askMs + quick(random), keptMs);
  return forMs;
});

/** The leader is paused just after it sends a message, and resumes when another node leads. */
export const dozes = scenario((builder, { random, settings }) => {
  const kinds = random.pick<readonly FrameKind[]>([contact, contact, ["put"], ["checkEpoch"]]);
  const when = {
    frames: { from: [leader], kinds },
    delayMs: random.pick([0, 0.05, random.unit(), random.below(20)]),
    withinMs: 500,
  };
  const forMs = untilOthersLead(random, settings);
  builder.add(random.chance(0.8) ? "pause" : "suspend", 0, forMs, [leader], { when });
  if (random.chance(0.4)) builder.add("isolate", random.below(100), forMs + random.between(0, 600), [leader]);
  return forMs + random.between(300, 900);
});

/**
 * In an ensemble of five, two followers are cut off from the leader. Of the other two, one promises a new candidate,
 * and one gets the leader's messages late.
 */
export const twoCamps = scenario((builder, { random, settings }) => {
  const [behind = "", promiser = "", ...candidates] = builder.others;
  const fromMs = random.pick([settings.tickMs * 1.5, near(random, settings)]);
  const forMs = fromMs + untilOthersLead(random, settings) + 400;
  builder.add("cut", 0, forMs, [leader, ...candidates]);
  const late: readonly FrameKind[] = random.chance(0.7) ? contact : [...contact, "checkEpoch"];
  builder.frames("lose", fromMs, forMs - fromMs, {
    from: [leader],
    to: random.chance(0.8) ? [behind, promiser] : [behind],
    kinds: late,
  });
  builder.frames("lose", fromMs, forMs - fromMs, {
    from: candidates,
    to: [behind],
    kinds: ["prepare", "newEpoch", "commit", "put"],
  });
  const leads = { frames: { from: candidates, kinds: ["commit" as const] }, delayMs: random.between(0, 80) };
  builder.frames(
    "hold",
    fromMs + random.between(50, 200),
    forMs,
    { from: [leader], to: [behind], kinds: ["put"] },
    { until: leads },
  );
  const when = { frames: { from: [promiser], kinds: ["promise" as const] }, delayMs: 0, withinMs: forMs };
  builder.add("cut", 0, forMs, [leader, promiser], { when });
  if (random.chance(0.8)) builder.frames("lose", 0, forMs, { from: [promiser], kinds: ["exchanging"] }, { when });
  return forMs + 200;
});

/** The sender or receiver of a chosen kind of frame crashes just when the frame is sent, and restarts later. */
export const crashesAt = scenario((builder, { random, settings }) => {
  const kinds = random.pick<readonly FrameKind[]>([
    ["promise"],
    ["ok"],
    ["granted"],
    ["stored"],
    ["newEpoch"],
    ["prepare"],
    ["put"],
    ["exchanging"],
    ["objects"],
  ]);
  const when = { frames: { kinds }, delayMs: random.pick([0, 0, random.unit(), random.below(10)]), withinMs: 1500 };
  if (random.chance(0.6)) builder.restart(leader, 0, random.pick([quick(random), near(random, settings)]));
  builder.restart(
    random.pick<FaultTarget>(["sender", "receiver"]),
    0,
    random.pick([quick(random), near(random, settings)]),
    {
      when,
    },
  );
  if (random.chance(0.4))
    builder.add("isolate", 0, near(random, settings) + 200, [random.pick<FaultTarget>(["sender", "receiver"])], {
      when,
    });
  return 1500;
});

/** A few links delay or drop selected kinds of frames. */
export const selective = scenario((builder, { random, settings }) => {
  const all: readonly FaultTarget[] = [leader, ...builder.others];
  const groups: readonly (readonly FrameKind[])[] = [
    ["commit"],
    contact,
    ["beat"],
    ["beatReply"],
    ["put"],
    ["promise", "ok"],
    ["newEpoch"],
    ["prepare", "newEpoch", "commit"],
    ["granted"],
    ["stored", "granted"],
    ["exchange", "exchanging", "tree", "pages", "segments", "objects"],
    ["reapCheck", "holding", "reap"],
    ["probe", "probed"],
    ["checkEpoch"],
  ];
  let forMs = 0;
  for (let count = random.between(2, 4); count > 0; count -= 1) {
    const [from = leader, to = leader] = random.shuffle(all);
    const fromMs = random.below(300);
    const lastMs = near(random, settings) + random.between(100, 1000);
    const act = random.pick(["lose", "hold"] as const);
    builder.frames(act, fromMs, lastMs, { from: [from], to: [to], kinds: random.pick(groups) });
    forMs = Math.max(forMs, fromMs + lastMs);
  }
  if (random.chance(0.6)) builder.isolate(random.pick(all), random.below(400), near(random, settings) + 200);
  if (random.chance(0.5))
    builder.restart(random.pick(all), random.below(600), random.pick([quick(random), near(random, settings)]));
  return forMs;
});

/** One random kind of message is lost, delayed or duplicated, and a node may restart meanwhile. */
export const oneKind = scenario((builder, { random, settings }) => {
  const forMs = near(random, settings) + random.between(200, 2000);
  const act = random.pick(["lose", "lose", "hold", "again"] as const);
  builder.frames(act, 0, forMs, { kinds: [random.pick(frameKinds)] }, { amount: random.below(300) });
  if (random.chance(0.5)) builder.restart(random.pick([leader, ...builder.others]), random.below(forMs), quick(random));
  return forMs;
});
