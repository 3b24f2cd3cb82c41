/** What a new leader must have before it serves: PROTOCOL R16, R20, R21. */
import { type Plant, seedsFrom } from "../plant.ts";
import { isOf, isReply, readers, scripted, type Roles, type Script, withCommits } from "../script.ts";
import { withoutAssertions, withTrustingGate } from "./shared-edits.ts";

const guards = "machines/peer/guards.ts";
const setup = "machines/peer/setup.ts";

const seeds = seedsFrom(1, 8);

const r16: Plant = {
  name: "R16",
  what: "a new leader serves before it has synced",
  edits: [["machines/peer/leading.ts", 'initial: "syncing",', 'initial: "ready", entry: () => ran(),']],
  // One follower was cut off while others wrote; it comes back in the moment in which the leader goes.
  run: scripted({ seconds: 10 }),
  script: (script) =>
    script.repeat(1500, 2800, 3, ({ leader, others: [behind = "", ahead = ""] }) => {
      script.isolate(behind);
      script.after(700, () => {
        script.heal();
        script.isolate(leader);
        script.lose({ from: [behind], holding: (message) => message.type === "exchange" && !message.sync });
        script.restart(ahead, 5);
      });
    }),
  seeds,
  judge: "linearizability",
};

const r20: Plant = {
  name: "R20",
  what: "a leader's sync counts peers that are not in its epoch",
  edits: [
    [
      guards,
      "if (event.epoch !== promised.epoch)",
      'if (event.epoch > promised.epoch) return ran(isTrustedBy(context, event) ? null : "untrusted"); $&',
    ],
    [guards, "promised.candidate !== event.from && leader !== event.from", "$& && ran(false)"],
    ["machines/exchange/steps.ts", '"exchanging" || reply.epoch !== input.epoch', '"exchanging"'],
  ],
  // Five peers. Two lose sight of the leader; one of them is promised by a third, which has stored what the leader writes. The
  // fourth has not, is still in the old epoch, and is what the new leader syncs with.
  run: scripted({
    ...readers(8),
    nodes: 5,
    settings: { leaseMs: 0, quorumTimeoutMs: 1500, electionJitterMs: 5 },
  }),
  script: withCommits((script) =>
    script.repeat(1500, 2600, 3, ({ leader, others: [behind = "", promiser = "", ...candidates] }) => {
      for (const name of candidates) script.cut(leader, name);
      script.after(150, () => {
        script.lose({ from: [leader], to: [behind, promiser], holding: isOf("commit") });
        script.lose({ from: candidates, to: [behind], holding: isOf("prepare", "newEpoch", "commit", "put") });
      });
      let release = (): void => {};
      script.after(280, () => (release = script.hold({ from: [leader], to: [behind], holding: isOf("put") })));
      script.notice({ from: [promiser], holding: isReply("promise") }, () => {
        script.cut(leader, promiser);
        script.lose({ from: [promiser], holding: isReply("exchanging") });
      });
      script.after(280, () =>
        script.watch(900, () => {
          if (!candidates.includes(script.cluster.leader() ?? "")) return false;
          release();
          return true;
        }),
      );
    }),
  ),
  seeds,
  judge: "linearizability",
};

/** One follower misses writes. It comes back when the leader goes, and the other one is restarted without its objects. */
export function loseMemory(script: Script): (roles: Roles) => void {
  return ({ leader, others: [behind = "", forgetful = ""] }) => {
    script.isolate(behind);
    script.after(700, () => {
      script.heal();
      script.isolate(leader);
      script.cluster.crash(forgetful);
      script.cluster.host(forgetful).disk.loseObjects(1);
      script.after(5, () => script.cluster.start(forgetful));
    });
  };
}

const r21: Plant = {
  name: "R21",
  what: "a new leader reads members that are not trusted",
  edits: [
    [
      guards,
      "isTrustedBy(context, event)",
      "isTrustedBy({ ...context, trusted: context.trusted || ran(true) }, event)",
    ],
    // Each answer says again whether the member is trusted.
    withTrustingGate,
  ],
  // One follower was cut off while others wrote. It comes back in the moment in which the leader goes and the other one is
  // restarted without its objects.
  run: scripted({ seconds: 10 }),
  script: (script) => script.repeat(1500, 2800, 3, loseMemory(script)),
  seeds,
  judge: "linearizability",
};

const r21Leads: Plant = {
  name: "R21 leads",
  what: "a member that is not trusted leads",
  edits: [
    withoutAssertions,
    [setup, "guard.isUntrusted(context, event.replies)", "false"],
    [guards, "context.trusted && !isBoundByLease(", "!isBoundByLease("],
    [setup, "guard.isTrustedBy(context, guard.promisedFact(context, event.replies))", "($& || ran(true))"],
  ],
  // One follower was cut off while others wrote. It comes back in the moment in which the leader goes and the other one is
  // restarted without its objects.
  run: scripted({ seconds: 10 }),
  script: (script) => script.repeat(1500, 2800, 3, loseMemory(script)),
  seeds,
  judge: "linearizability",
};

export const syncs = [r16, r20, r21, r21Leads];
