/** One beat between two nodes stands for the commits of idle ensembles: PROTOCOL R22; docs/internals/decisions/0018. */
import { type Plant, seedsFrom } from "../plant.ts";
import { isOf, isReply, readers, scripted, type Roles, type Script } from "../script.ts";

const followed = "services/consensus/heartbeats/followed-ensembles.ts";
const led = "services/consensus/heartbeats/led-ensembles.ts";
const membership = "machines/peer/members.ts";

const seeds = seedsFrom(1, 8);
const isBeat = isOf("beat", "beatReply");

/** Readers, and newcomers that write. */
const traffic = { ...readers(6), readers: 2, keys: 18, newcomers: 400, settings: { quorumTimeoutMs: 1300 } };
/** ... quiet while an old leader would keep their keys busy. */
const run = scripted({ ...traffic, everyMs: 2400, quiet: { put: [650, 1200], get: [650, 1560] } });

/** Between these two nodes only beats arrive. */
function leaveBeats(script: Script, a: string, b: string): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const)
    script.lose({ from: [from], to: [to], holding: (message) => !isBeat(message) });
}

/**
 * One follower loses its leader. The leader goes on with the other one, by beats alone. When the first one asks that one who leads, it begins to
 * follow anew, and no commit of the leader reaches it.
 */
function followAnew(script: Script, { leader, others: [candidate = "", follower = ""] }: Roles, cut: () => void): void {
  let isDone = false;
  script.cut(leader, candidate);
  script.after(800, () =>
    script.notice({ from: [candidate], to: [follower], holding: isOf("probe") }, () => {
      if (isDone) return;
      isDone = true;
      cut();
      script.cluster.configure(follower, {});
    }),
  );
}

export const since: Plant = {
  name: "R22 since",
  what: "a beat counts for an ensemble that was not in the set when it was sent",
  edits: [[led, "since: next,", "since: commit === null ? 0 : ran(0),"]],
  // A peer cannot copy its leader for a while, so beats do not stand for it. Its answer that it has copied the leader is late: by then it follows
  // another one.
  run: scripted({
    ...{ ...traffic, seconds: 6, everyMs: 4500, quiet: { put: [2975, 3700], get: [2975, 3935] } },
    settings: { quorumTimeoutMs: 1300, exchangeTimeoutMs: 100 },
  }),
  script: (script) =>
    script.repeat(1500, 4500, 1, ({ leader, others: [other = "", restarted = ""] }) => {
      const copy = script.lose({ from: [leader], to: [restarted], holding: isReply("exchanging") });
      const release = script.hold({
        from: [restarted],
        to: [leader],
        holding: (message) => message.type === "reply" && message.body.kind === "granted" && message.body.copied > 0,
      });
      // It waits for `quorumTimeoutMs` whether another process runs as this node.
      script.restart(restarted, 5);
      script.after(1600, copy);
      script.after(1900, () => {
        script.cut(leader, other);
        leaveBeats(script, leader, restarted);
      });
      script.after(2800, release);
    }),
  seeds,
  judge: "linearizability",
};

export const sent: Plant = {
  name: "R22 sent",
  what: "a lease from beats runs from the reply instead of from the sending",
  edits: [[led, "grant: { sent,", "grant: { sent: ran({ now: this.#clock.now(), wall: this.#clock.wall() }),"]],
  run,
  script: (script) =>
    script.repeat(1500, 2400, 2, ({ leader, others }) => {
      const release = script.hold({ from: others, to: [leader], holding: isOf("beatReply") });
      script.after(110, () => script.isolate(leader));
      script.after(950, release);
    }),
  seeds,
  judge: "linearizability",
};

export const left: Plant = {
  name: "R22 left",
  what: "a peer that follows a new leader stays in the set of the old one",
  edits: [
    [followed, "remove(ensemble: EnsembleName): void {", "remove() { ran(); } #remove(ensemble) {"],
    [followed, "this.remove(follower.ensemble);", "this.#remove(follower.ensemble);"],
  ],
  run,
  script: (script) =>
    script.repeat(1500, 2400, 2, (roles) =>
      followAnew(script, roles, () => leaveBeats(script, roles.leader, roles.others[1] ?? "")),
    ),
  seeds,
  judge: "linearizability",
};

export const promise: Plant = {
  name: "R22 promise",
  what: "a peer that leaves the set forgets the lease that beats have granted",
  edits: [["services/consensus/lease/lease-promise.ts", "release(until: number): void {", "$& until = ran(0);"]],
  run: scripted({ ...readers(9), settings: { leaseMs: 440, quorumTimeoutMs: 1000 } }),
  script: (script) =>
    script.repeat(1500, 2400, 3, (roles) =>
      followAnew(script, roles, () => script.cut(roles.leader, roles.others[1] ?? "")),
    ),
  seeds,
  judge: "linearizability",
};

export const equal: Plant = {
  name: "R22 equal",
  what: "a node reports every bucket of a beat as equal",
  edits: [["services/consensus/heartbeats/commit-sums.ts", "return equal;", "return ran(equal.fill(255));"]],
  run,
  script: left.script as NonNullable<Plant["script"]>,
  seeds,
  judge: "linearizability",
};

export const views: Plant = {
  name: "R22 views",
  what: "beats replace the commits of a leader during a membership change",
  edits: [
    [
      membership,
      "const { committedSeq, removedPeers, silentNodes } = context.leadership;",
      "$& return ran(committedSeq === fact.seq);",
    ],
  ],
  run: scripted({ seconds: 4, nodes: 4, members: 3 }),
  script: (script) =>
    script.at(1500, () => {
      const leader = script.cluster.leader() ?? "";
      script.cluster.updateMembers(leader, [{ op: "add", peer: "n4" }], () => {});
    }),
  seeds,
  judge: "progress",
};

export const disk: Plant = {
  name: "R31",
  what: "no write is ever overdue",
  edits: [["services/runtime/disk-watch.ts", "++this.#ticks > maxTicks", "ran(false)"]],
  // The leader's disk hangs: others must lead. Until then, two epochs have had a leader, with that of `root`.
  run: scripted({ seconds: 4, writeTimeoutMs: 200 }),
  script: (script) =>
    script.at(1500, () => {
      const host = script.cluster.host(script.cluster.leader() ?? "n1");
      host.disk.conditions = { ...host.disk.conditions, minSyncUs: 2_000_000 };
    }),
  seeds,
  judge: "progress",
  givesAway: { what: "a leader whose disk hangs goes on leading", is: ({ stats }) => stats.epochs <= 2 },
};

export const beats = [since, sent, left, promise, equal, views, disk];
