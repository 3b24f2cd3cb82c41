/** What a new leader must have before it serves: PROTOCOL R16, R20, R21. */
import { hasPromisesUnderNewestFact, isBoundByLease } from "#machines/peer/guards";
import { changeState, rechart, replace, type Plant } from "../plant.ts";
import { firstSeeds, isOf, isReply, readers, scripted, type Roles, type Script, withCommits } from "../script.ts";
import { withoutAssertions } from "./assertions.ts";

type Guards = typeof import("#machines/peer/guards");
type Machine = typeof import("#machines/peer/machine");
type GateModule = typeof import("#services/consensus/gate");
type Steps = typeof import("#machines/exchange/steps");

const seeds = firstSeeds(8);

const r16: Plant = {
  name: "R16",
  what: "a new leader serves before it has synced",
  variant: [
    replace<Machine>("#machines/peer/machine", (original, ran) => ({
      peerMachine: rechart(original.peerMachine, (config) =>
        changeState(config, "leading", (leading) => {
          const tree = leading.states?.["tree"];
          const ready = { ...tree?.states?.["ready"], entry: [() => ran()] };
          const states = { ...tree?.states, ready };
          return { ...leading, states: { ...leading.states, tree: { ...tree, initial: "ready", states } } };
        }),
      ),
    })),
  ],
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
  variant: [
    replace<Guards>("#machines/peer/guards", (original, ran) => ({
      exchangeRefusal: (context, event, serves) => {
        const refusal = original.exchangeRefusal(context, event, serves);
        if (refusal !== "epoch" || event.epoch < context.promised.epoch) return refusal;
        ran();
        return original.isTrustedBy(context, event) ? null : "untrusted";
      },
    })),
    replace<Steps>("#machines/exchange/steps", () => ({ isRefusal: (_, { body }) => body.kind !== "exchanging" })),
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
  variant: [
    replace<Guards>("#machines/peer/guards", (original, ran) => ({
      exchangeRefusal: (context, event, serves) => {
        if (event.sync && !context.trusted) ran();
        return original.exchangeRefusal({ ...context, trusted: true }, event, serves);
      },
    })),
    // Each answer says again whether the member is trusted.
    replace<GateModule>("#services/consensus/gate", (original) => ({
      gateOf: (before, snapshot) => ({ ...original.gateOf(before, snapshot), trusted: true }),
    })),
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
  variant: [
    withoutAssertions,
    replace<Machine>("#machines/peer/machine", (original, ran) => ({
      peerMachine: original.peerMachine.provide({
        guards: {
          hasLostTrust: () => false,
          mayPrepare: ({ context }) => !isBoundByLease(context, context.self),
          mayLead: ({ context, event }) => {
            if (!context.trusted) ran();
            return event.type === "quorumMet" && hasPromisesUnderNewestFact(context, event.replies);
          },
        },
      }),
    })),
  ],
  // One follower was cut off while others wrote. It comes back in the moment in which the leader goes and the other one is
  // restarted without its objects.
  run: scripted({ seconds: 10 }),
  script: (script) => script.repeat(1500, 2800, 3, loseMemory(script)),
  seeds,
  judge: "linearizability",
};

export const syncs = [r16, r20, r21, r21Leads];
