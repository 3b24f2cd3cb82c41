/** What is damaged or lost, and whom a peer's trust comes from: PROTOCOL R16, R21, P6, P8, P9, P10, P18. */
import type { Message } from "#protocol/messages";
import type { SimulationResult } from "#simulation/run";
import { type Plant, seedsFrom } from "../plant.ts";
import { copyOf, isOf, isReply, restartAccepter, scripted, withCommits } from "../script.ts";
import { responding, withTrustingGate } from "./shared-edits.ts";

const effects = "machines/peer/effects.ts";
const guards = "machines/peer/guards.ts";

const seeds = seedsFrom(1, 8);

// --------------------------------------------------------------------------------------------------------------- trust

const r21Others: Plant = {
  name: "R21 others",
  what: "a follower that is not trusted copies a quorum of others instead of its leader",
  edits: [
    [
      effects,
      "[[leader]]",
      "trusted ? $& : ran(fact.views.map((view) => view.filter((peer) => peer !== context.self && peer !== leader)))",
    ],
    [guards, "return serves ?", "return context.trusted ?"],
  ],
  // One stores what nobody but the leader has yet, and loses it; it copies two of three that have not. One of them stores it
  // then, and that one and the leader go. Whatever is written to a key later would hide it.
  run: scripted({
    seconds: 12,
    nodes: 5,
    keys: 8,
    readers: 8,
    writers: 4,
    writeTimeoutMs: 3000,
    everyMs: 3400,
    quiet: { put: [890, 2400], get: [0, 0] },
    settings: { quorumTimeoutMs: 1000 },
  }),
  script: (script) =>
    script.repeat(1500, 3400, 3, ({ leader, others: [hurt = "", late = "", ...rest] }) => {
      script.lose({ from: [leader], to: rest, holding: isOf("put") });
      const deliver = script.hold({ from: [leader], to: [late], holding: isOf("put") });
      script.lose({ from: [leader], to: [hurt], holding: isReply("exchanging") });
      script.after(40, () => {
        script.cluster.crash(hurt);
        const { disk } = script.cluster.host(hurt);
        disk.loseObjects(1);
        script.cluster.start(hurt);
      });
      script.after(400, deliver);
      script.after(404, () => {
        script.heal();
        for (const name of [leader, late]) script.isolate(name);
      });
    }),
  seeds,
  judge: "linearizability",
};

const r21Later: Plant = {
  name: "R21 later",
  what: "a member's data counts in a sync although the member has lost its trust since the request",
  edits: [withTrustingGate],
  // One follower was cut off while others wrote. The leader goes, the first leads, and asks the other for its tree, slowly; in the
  // meantime that one is restarted without its objects.
  run: scripted({ seconds: 10 }),
  script: withCommits((script) =>
    script.repeat(1500, 2800, 3, ({ leader, others: [behind = "", partner = ""] }) => {
      script.isolate(behind);
      script.after(700, () => {
        script.heal();
        script.isolatePeers(leader);
        script.lose({ from: [partner], holding: isOf("prepare") });
        let isAsked = false;
        const isQuestion = (message: Message): boolean => (isAsked ||= isOf("tree")(message));
        const release = script.hold({ from: [behind], to: [partner], holding: isQuestion });
        script.watch(1200, () => {
          if (!isAsked) return false;
          script.cluster.crash(partner);
          script.cluster.host(partner).disk.loseObjects(1);
          script.cluster.start(partner);
          script.after(100, release);
          return true;
        });
      });
    }),
  ),
  seeds,
  judge: "linearizability",
};

const r16Leads: Plant = {
  name: "R16 leads",
  what: "a follower copies a leader that has not synced",
  edits: [[guards, "return serves ?", "return serves || ran(leader === context.self) ?"]],
  // One follower was cut off while others wrote; of the other nothing is left. They come together in the moment in which the
  // leader goes: the one that was behind gives the empty one its trust, and syncs with it.
  run: scripted({ seconds: 10, settings: { exchangeTimeoutMs: 150 } }),
  script: (script) =>
    script.repeat(1500, 2800, 3, ({ leader, others: [behind = "", forgetful = ""] }) => {
      script.isolate(behind);
      script.after(700, () => {
        script.heal();
        script.isolate(leader);
        script.cluster.crash(forgetful);
        script.cluster.host(forgetful).disk.loseObjects(1);
        script.after(5, () => script.cluster.start(forgetful));
      });
    }),
  seeds,
  judge: "linearizability",
};

// ------------------------------------------------------------------------------------------------------------- damage

const p6: Plant = {
  name: "P6",
  what: "an applied create or update is reported as failed if the leader finds its copy damaged after the quorum",
  edits: [
    responding(`const isApplied = ["create", "update"].includes(op) && result.code === "ok";
      const isLost = isApplied && this.#ports.objects.read(key).kind === "damaged";
      respond(isLost ? ran({ ...result, code: "PRECONDITION_FAILED", version: "" }) : result);`),
  ],
  // The leader's disk spoils what it writes.
  run: scripted({ seconds: 6, keys: 12, writes: ["create", "update", "delete"] }),
  script: (script) =>
    script.repeat(1500, 1500, 3, ({ leader }) => {
      const { disk } = script.cluster.host(leader);
      disk.conditions = { ...disk.conditions, rot: 0.1 };
      script.after(600, () => (disk.conditions = { ...disk.conditions, rot: 0 }));
    }),
  seeds,
  judge: "linearizability",
};

/** Whether anything succeeded that began and ended within these times. */
function isDead({ history }: SimulationResult, fromMs: number, untilMs: number): boolean {
  return !history.some(
    ({ outcome, invokedAt, returnedAt }) =>
      (outcome === "ok" || outcome === "absent") && invokedAt > fromMs && returnedAt < untilMs,
  );
}

const p8: Plant = {
  name: "P8",
  what: "every restart is untrusted",
  edits: [["machines/peer/context.ts", "restartWaitMs: waitMs,", "$& trusted: promised.epoch === 0 || ran(false),"]],
  // One of three is down; the other two are restarted, one after the other.
  run: scripted({ seconds: 8, settings: { electionJitterMs: 200 } }),
  script: (script) =>
    script.at(1500, () => {
      const leader = script.cluster.leader() ?? "";
      const [dead = "", other = ""] = script.cluster.nodeNames.filter((name) => name !== leader);
      script.cluster.crash(dead);
      script.after(500, () => script.restart(other, 20));
      script.after(1500, () => script.restart(leader, 20));
    }),
  seeds,
  judge: "progress",
  givesAway: {
    what: "nobody is answered while one of three is down",
    is: (result) => isDead(result, 4500, 8500),
  },
};

const p9: Plant = {
  name: "P9",
  what: "a start does not build the inner pages from the entries below",
  edits: [["services/storage/index/ensemble-index.ts", "loaded(): boolean {", "$& return ran(true);"]],
  // One follower was cut off while others wrote. The leader goes, and the first one syncs with the other, which has just restarted.
  run: scripted({ seconds: 10 }),
  script: (script) =>
    script.repeat(1500, 2800, 3, ({ leader, others: [behind = "", ahead = ""] }) => {
      script.isolate(behind);
      script.after(700, () => {
        script.heal();
        script.isolatePeers(leader);
        script.lose({ from: [ahead], holding: isOf("prepare") });
        script.restart(ahead, 5);
      });
    }),
  seeds,
  judge: "linearizability",
};

const p10: Plant = {
  name: "P10",
  what: "an object is accepted without comparing its ballot and content with the tree",
  edits: [["services/storage/objects/object-codec.ts", "sameHash(object.hash, entry.hash)", "$& || ran(true)"]],
  // One follower is cut off while others write. The other one's objects are rolled back, and its leader goes.
  run: scripted({ seconds: 10 }),
  script: (script) =>
    script.repeat(1500, 2800, 3, ({ leader, others: [behind = "", rolled = ""] }) => {
      const old = copyOf(script.cluster, rolled);
      script.isolate(behind);
      script.after(700, () => {
        script.heal();
        script.isolate(leader);
        old.restore("objects");
      });
    }),
  seeds,
  judge: "linearizability",
};

const p18: Plant = {
  name: "P18",
  what: "a damaged metadata file is treated as empty",
  edits: [["services/consensus/peer-host.ts", "storage.record(", "takeMark(this.#recordLabel) ? ran() : $&"]],
  // Without the plant one damaged copy of four changes nothing, and a start with none that verifies is refused. A peer is killed right
  // after it has accepted an epoch, and finds another candidate when it is back.
  run: scripted({ seconds: 3, settings: { leaseMs: 0, electionJitterMs: 50 } }),
  script: (script) => restartAccepter(script, (accepter) => script.marks.add(`demo/${accepter}`)),
  seeds,
  judge: "oneLeader",
};

export const integrity = [r21Others, r21Later, r16Leads, p6, p8, p9, p10, p18];
