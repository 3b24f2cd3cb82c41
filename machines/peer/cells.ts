/**
 * The cells that the peer's chart leaves empty: what happens to an event in a state that has no transition for it. Together
 * with the chart they cover every state x event cell exactly once; a test derives the chart's part from the
 * machine and holds this table to the rest.
 *
 * A row an event: a new event breaks the compilation, a new state breaks `everyStateIsHere` or the test.
 */
import type { ViewStage } from "#protocol/consensus/views";
import type { EmptyCells, ListsEveryState } from "../empty-cells.ts";
import type { PeerMachine } from "./machine.ts";
import type { PeerEvent } from "./types.ts";

/** The leader of a view that it is not in stays until what it has begun has ended. */
const viewStages = ["stable", "proposed", "joint", "settling", "leaving"] as const satisfies readonly (
  ViewStage | "leaving"
)[];
const commitStates = ["committing", "idle", "carried"] as const;
type CommitState = (typeof commitStates)[number];
type LeadingConfiguration = `leading.${"syncing" | "ready"}.${CommitState}.${(typeof viewStages)[number]}`;

function leadingIn(tree: "syncing" | "ready", commit: CommitState): LeadingConfiguration[] {
  return viewStages.map((stage): LeadingConfiguration => `leading.${tree}.${commit}.${stage}`);
}

const committing = [...leadingIn("syncing", "committing"), ...leadingIn("ready", "committing")];
const syncing = commitStates.flatMap((commit) => leadingIn("syncing", commit));
const leadingConfigurations = [...syncing, ...commitStates.flatMap((commit) => leadingIn("ready", commit))];
const leaving = leadingConfigurations.filter((configuration) => configuration.endsWith(".leaving"));

const followingConfigurations = [
  "following.inContact.exchanging",
  "following.inContact.waiting",
  "following.inContact.ready",
  "following.carried.exchanging",
  "following.carried.waiting",
  "following.carried.ready",
] as const;

/** Where a peer can be: its top-level state, then what its regions are in. */
export const peerConfigurations = [
  "setup",
  "probe.deciding",
  "probe.asking",
  "probe.delaying",
  "pending",
  "election",
  "prefollow",
  ...followingConfigurations,
  "prepare",
  "prelead",
  ...leadingConfigurations,
  "repair",
  "exchange",
  "stopped",
] as const;
export type PeerConfiguration = (typeof peerConfigurations)[number];

/** A type error, if a state of the chart is missing above. */
export const everyStateIsHere: ListsEveryState<PeerMachine, PeerConfiguration> = true;

/** What is done instead of a transition. Nothing is forwarded by the chart: the data plane answers clients with a redirect. */
export type EmptyPeerCells = EmptyCells<PeerConfiguration>;

function except(...handled: readonly PeerConfiguration[]): readonly PeerConfiguration[] {
  return peerConfigurations.filter((configuration) => !handled.includes(configuration));
}

const leading: readonly PeerConfiguration[] = leadingConfigurations;
const following: readonly PeerConfiguration[] = followingConfigurations;
const copying = ["following.inContact.exchanging", "following.carried.exchanging"] as const;
const copied = ["following.inContact.ready", "following.carried.ready"] as const;
const exchanging: readonly PeerConfiguration[] = [...syncing, ...copying];
const awaiting: readonly PeerConfiguration[] = ["probe.asking", "prepare", "prelead", ...committing];

function ignored(name: string, why: string, where: readonly PeerConfiguration[]): EmptyPeerCells {
  return { kind: "ignored", name, why, where };
}

/** Any state but the final one has a transition for these. */
function afterStop(): readonly EmptyPeerCells[] {
  return [
    ignored("ignoreAfterStop", "a stopped peer is no peer: whoever asks takes its silence for a loss", ["stopped"]),
  ];
}

export const peerEmptyCells: { readonly [T in PeerEvent["type"]]: readonly EmptyPeerCells[] } = {
  ready: [ignored("ignoreSecondReady", "the record is read once, in setup", except("setup"))],
  settingsChanged: afterStop(),
  leasePromiseEnded: afterStop(),
  exchangeComplete: [
    ignored(
      "ignoreOldExchange",
      "nobody waits for it: the state that began the exchange was left, or another one was begun",
      except(...exchanging),
    ),
  ],
  exchangeFailed: [
    ignored(
      "ignoreOldExchange",
      "nobody waits for it: the state that began the exchange was left, or another one was begun",
      except(...copying, ...leading),
    ),
  ],
  repairComplete: [ignored("ignoreOldRepair", "the state that began the repair was left", except("repair"))],
  treeCorrupted: afterStop(),
  objectsDamaged: [
    ignored(
      "ignoreDamagedObjects",
      "there is no leader to fetch them from; the next copy does it, and a leader fetches its own from others",
      except(...copying, ...copied),
    ),
  ],
  writesMissed: [
    ignored(
      "ignoreMissedWrites",
      "a copy is running or will follow, and the host repeats the event after it if needed",
      except(...copied),
    ),
  ],
  backendReset: afterStop(),
  higherEpochSeen: afterStop(),
  commitDue: [ignored("ignoreOldBeat", "only a leader commits, and this one leads no more", except(...leading))],
  leaseLost: [ignored("ignoreOldLease", "a peer that does not lead has no lease to lose", except(...leading))],
  drained: [
    ignored(
      "ignoreOldDrain",
      "leadership has ended meanwhile, or its step-down is what it was for",
      except(...leaving),
    ),
  ],
  leaderGone: [ignored("ignoreForeignLoss", "a peer that follows nobody misses nobody", except(...following))],
  stepDown: [ignored("ignoreStepDown", "there is nothing to step down from", except(...leading))],
  updateMembers: [
    {
      kind: "refused",
      name: "refuseForeignChange",
      why: "only a leader changes the members: the host answers with a redirect",
      where: except(...leading),
    },
  ],
  factChanged: [
    ignored("ignoreOldFact", "raised by a leader for itself: nobody else's fact is its own", except(...leading)),
    ignored(
      "ignoreFactWhileCarried",
      "beats stand for no new fact: the leader goes back to `idle` before it hears of it",
      [...leadingIn("syncing", "carried"), ...leadingIn("ready", "carried")],
    ),
  ],
  removed: afterStop(),
  stop: afterStop(),
  probe: afterStop(),
  prepare: afterStop(),
  newEpoch: afterStop(),
  commit: afterStop(),
  exchange: afterStop(),
  handover: [
    ignored(
      "ignoreForeignHandover",
      "only a leader that is followed can hand over; its lease ends by itself",
      except(...following),
    ),
  ],
  reply: afterStop(),
  quorumMet: [
    ignored("ignoreEndedRound", "raised by the machine itself, and only where a round is awaited", except(...awaiting)),
  ],
  timeout: [
    ignored("ignoreEndedRound", "raised by the machine itself, and only where a round is awaited", except(...awaiting)),
  ],
};

/** Events whose transitions are all guarded: what it means that no guard holds. */
export const peerFallThrough: Partial<Record<PeerEvent["type"], EmptyPeerCells>> = {
  reply: ignored(
    "ignoreLateReply",
    "late, repeated, foreign, or to an earlier round: one vote a sender, and only while it is awaited",
    except("stopped"),
  ),
};
