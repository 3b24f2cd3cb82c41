/** Tombstones that are reaped too early: PROTOCOL R10, R23, P21. */
import type { Message } from "#protocol/messages";
import { ensembleName } from "#simulation/cluster";
import { type Plant, seedsFrom } from "../plant.ts";
import { copyOf, isOf, isReply, scripted, type Roles, type Script, withCommits } from "../script.ts";

const reaper = "services/consensus/leader/reaper.ts";

const seeds = seedsFrom(1, 8);

/** Keys come and go, and rest for a while before somebody else leads. */
const comingAndGoing = {
  keys: 24,
  readers: 4,
  writers: 3,
  writes: ["put", "delete", "delete"],
} as const;

const r23: Plant = {
  name: "R23",
  what: "tombstones of the present epoch are reaped without a floor",
  edits: [
    [reaper, "reaped(reaping.length);", "$& ran();"],
    // The shorter tick makes the reaper act before the late frames arrive.
    [reaper, "#ports = ports;", "#ports = { ...ports, epoch: ports.epoch + 1, tickMs: () => ports.tickMs() / 5 };"],
  ],
  // Values reach one follower of a new leader late, when their tombstones have been reaped already; then that leader is cut off.
  run: scripted({
    seconds: 13,
    ...comingAndGoing,
    keys: 12,
    readers: 12,
    writers: 4,
    writeEveryMs: 10,
    writeTimeoutMs: 150,
    everyMs: 3000,
    quiet: { put: [980, 2950], get: [0, 0] },
    settings: { tickMs: 250, leaseMs: 500, followerTimeoutMs: 800 },
  }),
  script: (script) => {
    const operator = script.cluster.client("operator");
    const stepDown = (): void =>
      operator.clock.enter(() => void operator.api.admin.stepDown(ensembleName).catch(() => undefined));
    script.repeat(1500, 3000, 4, ({ leader, others }) => {
      stepDown();
      script.watch(200, () => {
        const next = script.cluster.leader();
        if (next === undefined || next === leader) return false;
        const late = others.filter((name) => name !== next);
        const isValue = (message: Message): boolean => message.type === "put" && message.object.value !== null;
        const release = script.hold({ from: [next], to: late, holding: isValue });
        script.after(450, () => {
          release();
          script.after(5, () => script.isolate(next));
        });
        return true;
      });
    });
  },
  seeds,
  judge: "linearizability",
};

/** One is away while others delete; somebody else leads; the first comes back. */
function deleteWithout(
  script: Script,
  leave: (away: string) => void = (away) => script.isolate(away),
): (roles: Roles) => void {
  return ({ leader, others: [away = ""] }) => {
    leave(away);
    script.after(500, () => script.restart(leader, 30));
    script.after(1600, () => script.heal());
    script.after(1900, () => {
      const next = script.cluster.leader();
      if (next !== undefined) script.restart(next, 300);
    });
  };
}

const r10Away: Plant = {
  name: "R10 away",
  what: "a tombstone is reaped while a member is offline",
  edits: [["services/consensus/leader/reap-check.ts", 'required: "all"', 'required: ran("quorum")']],
  run: scripted({
    seconds: 11,
    ...comingAndGoing,
    everyMs: 3000,
    quiet: { put: [1250, 2900], get: [0, 0] },
  }),
  // It follows whoever leads, or else nobody would reap; but what it has is not told, nor made new.
  script: (script) => {
    const holding = isOf("put", "exchange", "tree", "fetch", "reapCheck", "reap");
    const leave = (away: string): void => {
      script.lose({ to: [away], holding });
      script.lose({ from: [away], holding });
    };
    script.repeat(1500, 3000, 3, deleteWithout(script, leave));
  },
  seeds,
  judge: "linearizability",
};

const r10Exactly: Plant = {
  name: "R10 exactly",
  what: "a tombstone is reaped although a member holds something else",
  edits: [
    [reaper, "=> holdsExactly(objects, key, ballot)", "$& || ran(true)"],
    // After a copy of its leader a member holds exactly that tombstone: either condition stands behind the other.
    ["services/consensus/follower.ts", "(isCopying(ports) || !gate.trusted ?", "(!gate.trusted ?"],
  ],
  // Cut off, a leader deletes at its own disk only, and leads again; it reaps what nobody else has ever seen. Then others lead.
  run: scripted({
    seconds: 13,
    ...comingAndGoing,
    readers: 0,
    newcomers: 13 * 80,
    everyMs: 3000,
    quiet: { put: [930, 2900], get: [700, 1450] },
    settings: { quorumTimeoutMs: 200 },
  }),
  script: withCommits((script) =>
    script.repeat(1500, 3000, 4, ({ leader, others }) => {
      const epoch = (): number => script.cluster.node(leader)?.status().peers[0]?.epoch ?? 0;
      const before = epoch();
      script.isolate(leader);
      script.after(195, () => {
        script.heal();
        // They cannot copy it.
        script.lose({ from: [leader], to: others, holding: isReply("exchanging") });
        script.watch(900, () => {
          if (script.cluster.leader() !== leader || epoch() === before) return false;
          script.after(500, () => script.isolate(leader));
          return true;
        });
      });
    }),
  ),
  seeds,
  judge: "linearizability",
};

const p21: Plant = {
  name: "P21",
  what: "a follower that is not trusted keeps what its leader does not have",
  edits: [["machines/peer/effects.ts", "joined: fact.joined, trusted", "$&: trusted || ran(true)"]],
  // Values are deleted and reaped; one member's disk is then restored from a copy that still has them.
  run: scripted({
    seconds: 11,
    ...comingAndGoing,
    readers: 0,
    newcomers: 800,
    everyMs: 3000,
    quiet: { put: [1150, 2900], get: [0, 2200] },
  }),
  script: (script) =>
    script.repeat(1500, 3000, 3, ({ leader, others: [rolled = ""] }) => {
      const old = copyOf(script.cluster, rolled);
      script.after(400, () => script.restart(leader, 30));
      script.after(1300, () => {
        script.cluster.crash(rolled);
        old.restore("all");
        script.cluster.start(rolled);
      });
      script.after(1900, () => {
        const next = script.cluster.leader();
        if (next !== undefined) script.restart(next, 300);
      });
    }),
  seeds,
  judge: "linearizability",
};

export const p13: Plant = {
  name: "P13",
  what: "a member that was removed and added again trusts what it had before",
  edits: [["machines/peer/guards.ts", "sameBallot(known, reported)", "$& || ran(true)"]],
  // One member is removed while it is down. Keys are deleted and reaped; then it is a member again, and the others go.
  run: scripted({
    seconds: 8,
    keys: 32,
    readers: 0,
    newcomers: 600,
    writes: ["put", "delete"],
    everyMs: 8000,
    quiet: { put: [2000, 8000], get: [0, 5500] },
  }),
  script: (script) =>
    script.at(1500, () => {
      const { cluster } = script;
      const leader = cluster.leader() ?? "";
      const away = cluster.nodeNames.find((name) => name !== leader) ?? "";
      const change = (op: "add" | "remove"): void =>
        cluster.updateMembers(cluster.leader() ?? "", [{ op, peer: away }], () => {});
      cluster.crash(away);
      change("remove");
      // Of an earlier epoch they may go.
      script.after(2200, () => script.restart(leader, 600));
      script.after(3800, () => {
        cluster.start(away);
        change("add");
      });
      script.after(5000, () => script.restart(cluster.leader() ?? "", 600));
      script.after(6000, () => script.restart(cluster.leader() ?? "", 600));
    }),
  seeds,
  judge: "linearizability",
};

export const reaping = [r23, r10Away, r10Exactly, p21, p13];
