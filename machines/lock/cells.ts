/** The cells that the chart of a claim for a lock leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { LockEvent } from "./machine.ts";

export const lockConfigurations = [
  "claiming.asking",
  "claiming.pausing",
  "claiming.waiting",
  "held",
  "revoked",
  "releasing.asking",
  "releasing.pausing",
  "released",
  "refused",
  "lost",
] as const;
export type LockConfiguration = (typeof lockConfigurations)[number];
type LockCells = EmptyCells<LockConfiguration>;

const afterwards = ["released", "refused", "lost"] as const;

function ignored(name: string, why: string, where: readonly LockConfiguration[]): LockCells {
  return { kind: "ignored", name, why, where };
}

function except(...handled: readonly LockConfiguration[]): readonly LockConfiguration[] {
  return lockConfigurations.filter((configuration) => !handled.includes(configuration));
}

const isOver = ignored("ignoreAfterEnd", "the claim has ended, whatever comes", afterwards);

export const lockEmptyCells: { readonly [T in LockEvent["type"]]: readonly LockCells[] } = {
  granted: [
    ignored("ignoreSecondGrant", "the leader has said so before, or the claim is given up and the leader hears of it", [
      "held",
      "revoked",
      "releasing.asking",
      "releasing.pausing",
    ]),
    isOver,
  ],
  queued: [ignored("ignoreLatePlace", "the claim has gone on since it asked", except("claiming.asking"))],
  taken: [ignored("ignoreLateRefusal", "the claim has gone on since it asked", except("claiming.asking"))],
  failed: [
    ignored("ignoreLateFailure", "the claim has gone on since it asked", except("claiming.asking", "releasing.asking")),
  ],
  refused: [ignored("ignoreLateRefusal", "it was granted in another way", ["held", "revoked"]), isOver],
  leaderChanged: [ignored("ignoreNewLeader", "only who waits has to name his place again", except("claiming.waiting"))],
  revoked: [
    ignored("ignoreSecondRevocation", "the claim is being given up already", [
      "revoked",
      "releasing.asking",
      "releasing.pausing",
    ]),
    isOver,
  ],
  release: [
    ignored("ignoreSecondRelease", "it is on its way already", ["releasing.asking", "releasing.pausing"]),
    isOver,
  ],
  released: [
    ignored(
      "ignoreLateRelease",
      "nobody waits for this answer any more",
      except("releasing.asking", "releasing.pausing"),
    ),
  ],
  sessionEnded: [isOver],
};
