/** Who leads, and until when: PROTOCOL R3, R4, R5, R6, R15. */
import type { Fact, PeerRecord } from "#protocol/consensus/fact";
import { type Plant, seedsFrom } from "../plant.ts";
import { isOf, isReply, readers, restartAccepter, scripted, withCommits } from "../script.ts";
import { withoutChains, withoutRisingBallots } from "./shared-edits.ts";

const context = "machines/peer/context.ts";
const effects = "machines/peer/effects.ts";
const guards = "machines/peer/guards.ts";
const outbox = "services/runtime/outbox.ts";

const seeds = seedsFrom(1, 8);

const r3: Plant = {
  name: "R3",
  what: "a peer accepts and acknowledges a commit of an epoch below its promise",
  edits: [
    [guards, "if (fact.epoch < context.promised.epoch", "$& && compareFacts(fact, context.fact) >= 0 && ran(false)"],
    [context, "fact.epoch >= context.promised.epoch", "true"],
    [effects, "const leaseMs = Math.floor(", "context = { ...context, promised: event.fact }; $&"],
    // The new leader replicates to a peer that has not taken its fact, which would make that peer refuse older ones.
    ["machines/peer/members.ts", "getOrZero(leadership.ackedSeqByPeer, peer) >= views.seqSince", "true || $&"],
  ],
  // One follower misses the leader one commit earlier than the other, and stands for election as soon as the other's lease promise
  // has passed. The next commit to that one is late; nothing else is heard from it.
  run: scripted({
    ...readers(9),
    readers: 4,
    keys: 20,
    newcomers: 600,
    everyMs: 2500,
    quiet: { put: [820, 1215], get: [820, 1275] },
    settings: { tickMs: 200, leaseMs: 440, followerTimeoutMs: 645, quorumTimeoutMs: 1500, electionJitterMs: 4 },
  }),
  script: withCommits((script) =>
    script.repeat(1500, 2500, 3, ({ leader, others: [promiser = "", candidate = ""] }) => {
      script.cut(leader, candidate);
      script.after(202, () => {
        const release = script.hold({ from: [leader], to: [promiser], holding: isOf("commit") });
        script.lose({ from: [candidate], to: [promiser], holding: isOf("commit") });
        script.lose({
          from: [promiser],
          to: [leader],
          holding: (message) => !isReply("granted")(message),
        });
        script.watch(1000, () => {
          if (script.cluster.leader() !== candidate) return false;
          script.after(60, release);
          return true;
        });
      });
    }),
  ),
  seeds,
  judge: "linearizability",
};

const none = { epoch: 0, seq: 0 };
const oldView = ["n3", "n4", "n5"];
const newView = ["n1", "n2", "n3", "n4", "n5"];

function factOf(seq: number, views: Fact["views"]): Fact {
  return {
    epoch: 1,
    seq,
    leader: "n3",
    views,
    viewVsn: none,
    pendVsn: none,
    joined: [],
    pending: { vsn: none, views: [] },
  };
}

function recordOf(seq: number, views: Fact["views"]): PeerRecord {
  return { promised: { epoch: 1, candidate: "n3" }, fact: factOf(seq, views), trusted: true, restartWaitMs: 0 };
}

const r4: Plant = {
  name: "R4",
  what: "a candidate keeps its own fact, and counts promises only under its own views",
  edits: [
    [guards, "newestFact(context.fact, factsIn(replies))", "ran(context.fact)"],
    [context, "const fact = newestFact(context.fact, factsIn(replies));", "const { fact } = context;"],
  ],
  // Three members were made five. n5 missed that altogether, n4 holds the joint views only; they are cut off from the others.
  script: (script) => {
    const records: Record<string, PeerRecord> = {
      n1: recordOf(3, [newView]),
      n2: recordOf(3, [newView]),
      n3: recordOf(3, [newView]),
      n4: recordOf(2, [newView, oldView]),
      n5: recordOf(1, [oldView]),
    };
    for (const [name, record] of Object.entries(records)) {
      script.cluster.host(name).disk.plantedRecords = new Map([[`demo/${name}`, record]]);
    }
    script.at(0, () => {
      for (const old of ["n4", "n5"]) for (const other of ["n1", "n2", "n3"]) script.cut(old, other);
    });
    script.at(4000, () => script.heal());
  },
  run: scripted({ seconds: 4, nodes: 5 }),
  seeds,
  judge: "oneLeader",
};

const r5: Plant = {
  name: "R5",
  what: "a restarted leader resumes its old epoch",
  edits: [
    [
      context,
      "const epoch = Math.max(",
      'if (context.promised.candidate === context.self) return ran({ leader: "" }); $&',
    ],
    [context, "invariant(promised.epoch > context.fact.epoch", "invariant(true"],
    withoutRisingBallots,
  ],
  // One peer has promised, and hears nothing of the epoch that began. The leader writes, is killed, and asks again.
  run: scripted({ seconds: 3, keys: 2, settings: { leaseMs: 0, prefollowTimeoutMs: 4000 } }),
  script: (script) => {
    script.loseToNext("newEpoch", "commit", "put");
    script.at(1500, () => {
      script.heal();
      const leader = script.cluster.leader();
      if (leader !== undefined) script.restart(leader, 2);
    });
  },
  seeds,
  judge: "ballots",
};

const r6: Plant = {
  name: "R6",
  what: "a deposed leader keeps its rounds, its queue and its lease",
  edits: [...withoutChains, ["machines/peer/leading.ts", '"resign"', "() => ran()"]],
  // One follower misses the commits and stands for election. The leader promises it; the other follower hears nothing of that,
  // and goes on to acknowledge what the leader still has in its queue.
  run: scripted({
    seconds: 5,
    keys: 3,
    readers: 6,
    writers: 6,
    everyMs: 2000,
    quiet: { put: [840, 1900], get: [0, 0] },
    network: { minDelayUs: 2000, meanDelayUs: 1000 },
    settings: { quorumTimeoutMs: 1500 },
  }),
  script: withCommits((script) =>
    script.repeat(1500, 2000, 2, ({ leader, others: [loyal = "", candidate = ""] }) => {
      script.lose({ from: [leader], to: [candidate], holding: isOf("commit") });
      script.lose({ from: [leader], to: [candidate], holding: isReply("probed") });
      script.lose({ from: [candidate], to: [loyal], holding: isOf("prepare", "newEpoch", "commit", "put") });
      script.after(100, () => script.lose({ from: [leader], to: [loyal], holding: isOf("commit") }));
      script.after(280, () => {
        const release = script.hold({ from: [leader], to: [loyal], holding: isOf("checkEpoch") });
        script.lose({ from: [leader], to: [candidate], holding: isOf("checkEpoch") });
        const releaseNew = script.hold({ from: [candidate], to: [leader], holding: isOf("put") });
        script.watch(600, () => {
          if (script.cluster.leader() !== candidate) return false;
          release();
          script.after(80, releaseNew);
          return true;
        });
      });
    }),
  ),
  seeds,
  judge: /^linearizability|broken invariant: R6/,
};

const r15Exclusive: Plant = {
  // The R15 plants run without leases, because a lease promise also prevents a second promise.
  name: "R15 exclusive",
  what: "a peer promises one epoch to several candidates",
  edits: [
    [guards, "export function isRepeatedPromise(", "export const isRepeatedPromise = () => false; function unused("],
    [guards, "event.epoch > context.promised.epoch", "($& || (event.epoch === context.promised.epoch && ran(true)))"],
    [context, "invariant(event.epoch > context.promised.epoch", "invariant(true"],
  ],
  // All stand for election at the start. One peer does not hear of the first candidate, and asks for the same epoch later.
  run: scripted({ seconds: 3, settings: { leaseMs: 0, electionJitterMs: 250 } }),
  script: withCommits((script) => {
    let isDone = false;
    script.loseToNext("prepare", "newEpoch", "commit");
    script.notice({ holding: isReply("ok") }, (_, batch) => {
      const answer = batch.messages.find(isReply("ok"));
      if (isDone || answer?.type !== "reply") return;
      isDone = true;
      script.heal();
      script.isolate(answer.to);
      script.after(1500, () => script.heal());
    });
  }),
  seeds,
  judge: "oneLeader",
};

const r15Durable: Plant = {
  name: "R15 durable",
  what: "a promise is kept in memory only: what is saved is the epoch of the last commit",
  edits: [
    [
      outbox,
      "records.set(label, record)",
      "records.set(label, ran({ ...record, promised: { epoch: record.fact.epoch, candidate: record.fact.leader } }))",
    ],
  ],
  // A peer is killed right after it has accepted an epoch, and finds another candidate when it is back.
  run: scripted({ seconds: 3, settings: { leaseMs: 0, electionJitterMs: 50 } }),
  script: (script) => restartAccepter(script),
  seeds,
  judge: "oneLeader",
};

export const elections = [r3, r4, r5, r6, r15Exclusive, r15Durable];
