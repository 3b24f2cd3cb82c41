/** What is stored and answered: PROTOCOL R1, R2, R7, R8, R17, R18, P11, P14, P15. */
import { type Plant, seedsFrom } from "../plant.ts";
import { isOf, isReply, scripted, withCommits, withDisksOf } from "../script.ts";
import { onSubmit, responding, withoutAssertions, withoutRisingBallots } from "./shared-edits.ts";

const follower = "services/consensus/follower.ts";
const outbox = "services/runtime/outbox.ts";
const queues = "services/consensus/leader/key-queues.ts";
const rounds = "services/consensus/leader/quorum-rounds.ts";
const settlement = "services/consensus/leader/settlement.ts";

const seeds = seedsFrom(1, 8);

const r1: Plant = {
  name: "R1",
  what: "the leader answers from an object of this epoch that no quorum has acknowledged",
  edits: [withoutAssertions, [settlement, 'isUnsettled ? "resend"', 'isUnsettled ? ran("settled")']],
  // Cut off, the leader's writes fail at their deadline while its lease still holds; then others lead.
  // The writers pause after the cut, so that no later write keeps the key busy, or hides the loss.
  run: scripted({ seconds: 6, writeTimeoutMs: 60, everyMs: 2000, quiet: { put: [580, 2000], get: [0, 0] } }),
  script: (script) => script.repeat(1500, 2000, 2, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "linearizability",
};

const r17: Plant = {
  name: "R17",
  what: "the leader answers from an object of an earlier epoch without rewriting it",
  edits: [[settlement, 'return "restamp";', "ran();"]],
  // A leader writes while it is cut off, and leads again before the others have seen what it wrote; then it is cut off for long.
  run: scripted({
    seconds: 8,
    keys: 6,
    readers: 6,
    everyMs: 2400,
    quiet: { put: [790, 2300], get: [0, 0] },
    settings: { quorumTimeoutMs: 200 },
  }),
  script: withCommits((script) =>
    script.repeat(1500, 2400, 3, ({ leader, others }) => {
      const epoch = (): number => script.cluster.node(leader)?.status().peers[0]?.epoch ?? 0;
      const before = epoch();
      script.isolate(leader);
      script.after(195, () => {
        script.heal();
        script.lose({ from: [leader], to: others, holding: isReply("exchanging") });
        const replicateAgain = script.lose({ from: [leader], to: others, holding: isOf("put") });
        script.watch(600, () => {
          if (script.cluster.leader() !== leader || epoch() === before) return false;
          replicateAgain();
          script.after(80, () => script.isolate(leader));
          return true;
        });
      });
    }),
  ),
  seeds,
  judge: "linearizability",
};

const r2: Plant = {
  name: "R2",
  what: "operations on one key run concurrently",
  edits: [
    withoutAssertions,
    [queues, "maxWaiting: number): boolean {", "$& this.#begin(operation, new KeyQueue(key)); return ran(true);"],
    [queues, "return this.#queues.get(key);", "return new KeyQueue(key);"],
  ],
  // Of two writes under way the first is acknowledged, the second reaches nobody; then others lead.
  run: scripted({
    seconds: 5,
    keys: 2,
    writers: 6,
    writeEveryMs: 10,
    everyMs: 1800,
    quiet: { put: [480, 1700], get: [0, 0] },
  }),
  script: (script) =>
    script.repeat(1500, 1800, 2, ({ leader, others }) => {
      const release = script.hold({ from: others, to: [leader], holding: isReply("stored") });
      script.after(15, () => script.lose({ from: [leader], to: others, holding: isOf("put") }));
      script.after(30, release);
      script.after(90, () => script.isolate(leader));
    }),
  seeds,
  judge: "linearizability",
};

const r7Early: Plant = {
  name: "R7 durable",
  what: "replies to peers are sent before the writes that they acknowledge are durable",
  edits: [[outbox, " send(message: PeerMessage): void {", "$& return this.sendEarly(ran(message));"]],
  run: scripted({ seconds: 5 }),
  script: (script) =>
    script.repeat(1500, 1500, 2, ({ others }) => {
      for (const name of others) {
        const { disk } = script.cluster.host(name);
        disk.conditions = { ...disk.conditions, minSyncUs: 30_000 };
      }
    }),
  seeds,
  judge: "durability",
};

const r7Pending: Plant = {
  name: "R7 outbox",
  what: "a peer answers without the writes that are still in its outbox",
  edits: [
    [
      "services/consensus/objects.ts",
      "read(key: string): ReadResult {",
      "$& return ran(this.#storage.read(this.#ensemble, key));",
    ],
  ],
  // The leader's disk is slow: its own write of what others have acknowledged is in the outbox, and the next operation
  // compares with what was before.
  run: scripted({
    seconds: 3,
    keys: 4,
    readers: 0,
    writers: 12,
    writes: ["create", "create", "create", "create", "delete"],
  }),
  script: (script) =>
    script.repeat(700, 2000, 1, ({ leader }) => {
      const { disk } = script.cluster.host(leader);
      disk.conditions = { ...disk.conditions, minSyncUs: 20_000 };
    }),
  seeds,
  judge: "linearizability",
};

const r8: Plant = {
  name: "R8",
  what: "a write that has its ballot ends UNAVAILABLE",
  edits: [responding('respond(result.code === "UNKNOWN_OUTCOME" ? ran({ ...result, code: "UNAVAILABLE" }) : result);')],
  // What followers say is lost, then the leader is cut off: its writes are there, and others lead.
  run: scripted({ seconds: 6, keys: 8, writeTimeoutMs: 3000 }),
  script: (script) =>
    script.repeat(1500, 2000, 2, ({ leader, others }) => {
      script.lose({ from: others, to: [leader], holding: isReply("stored") });
      script.after(60, () => script.isolate(leader));
    }),
  seeds,
  judge: "linearizability",
};

const r18: Plant = {
  name: "R18",
  what: "a replica replaces a higher ballot by a lower one",
  edits: [
    withoutRisingBallots,
    [follower, "if (order < 0)", "if (order < 0) ports.objects.write(ran(object)); if (false)"],
  ],
  // A follower gets one write late, after it has acknowledged the next, which the other follower misses. Then those two lead.
  run: scripted({ seconds: 9, keys: 2, writers: 4, writeEveryMs: 5 }),
  script: withCommits((script) =>
    script.repeat(1500, 2400, 3, ({ leader, others: [behind = "", late = ""] }) => {
      const release = script.hold({ from: [leader], to: [late], holding: isOf("put") });
      script.after(20, () => {
        script.heal();
        script.cut(leader, behind);
        script.after(40, () => {
          script.isolate(leader);
          release();
        });
      });
    }),
  ),
  seeds,
  judge: "linearizability",
};

export const p14: Plant = {
  name: "P14",
  what: "a vote that is delivered twice counts twice",
  edits: [
    [
      rounds,
      "const bit = bitOf(electorate.members, from);",
      `const isSilent = (peer) => peer !== electorate.self && (round.valid & bitOf(electorate.members, peer)) === 0;
      if (!isSilent(from)) from = ran(electorate.members.find(isSilent) ?? from); $&`,
    ],
  ],
  // The leader reaches one of four, and the bus repeats what that one says.
  run: scripted({ seconds: 5, nodes: 5, network: { duplicates: 0.5 } }),
  script: (script) =>
    script.repeat(1500, 1500, 2, ({ leader, others: [, ...away] }) => {
      for (const name of away) script.cut(leader, name);
    }),
  seeds,
  judge: "durability",
};

const diskBytes = 2 ** 24;

const p15: Plant = {
  name: "P15",
  what: "a follower that cannot store an object counts as one that has",
  edits: [[rounds, "round.task.isVote(body)", '($& || (body.reason === "storage" && ran(true)))']],
  // One follower is away. Another program fills the disk of the other one, whose announcements of that are lost.
  run: withDisksOf(diskBytes, scripted({ seconds: 5 })),
  script: withCommits((script) =>
    script.repeat(1500, 3000, 1, ({ leader, others: [away = "", full = ""] }) => {
      script.cut(leader, away);
      script.lose({ from: [full], holding: (message) => message.type !== "reply" });
      const { disk } = script.cluster.host(full);
      disk.foreignBytes = diskBytes;
      script.after(1000, () => (disk.foreignBytes = 0));
    }),
  ),
  seeds,
  judge: "durability",
};

const p11: Plant = {
  name: "P11",
  what: "one damaged key or slow put makes the leader step down",
  edits: [
    onSubmit('if (key !== "" && this.#ports.objects.read(key).kind === "damaged") ran(this.#ports.chart.leaseLost());'),
    responding('respond(result); if (result.code === "UNKNOWN_OUTCOME") ran(this.#ports.chart.leaseLost());'),
  ],
  // Every copy that the leader holds is damaged, and for a while nobody stores what it writes.
  run: scripted({ seconds: 4, writeTimeoutMs: 100 }),
  script: (script) =>
    script.repeat(1500, 2000, 1, ({ leader }) => {
      const { disk } = script.cluster.host(leader);
      for (const ensemble of disk.ensembles) for (const key of disk.sortedKeys(ensemble)) disk.rot(ensemble, key);
      script.after(500, () => script.lose({ from: [leader], holding: isOf("put") }));
    }),
  seeds,
  judge: "progress",
  givesAway: { what: "a second epoch, with every node up and connected", is: ({ stats }) => stats.epochs > 1 },
};

export const data = [r1, r17, r2, r7Early, r7Pending, r8, r18, p11, p14, p15];
