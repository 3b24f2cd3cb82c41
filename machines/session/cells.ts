/** The cells that the chart of a session leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { SessionEvent } from "./machine.ts";

export const sessionConfigurations = ["opening", "alive", "revoked", "ended", "expired"] as const;
export type SessionConfiguration = (typeof sessionConfigurations)[number];

const isOver: readonly EmptyCells<SessionConfiguration>[] = [
  {
    kind: "ignored",
    name: "ignoreAfterEnd",
    why: "a session that has ended does not come back: others may have its locks",
    where: ["ended", "expired"],
  },
];

export const sessionEmptyCells: {
  readonly [T in SessionEvent["type"]]: readonly EmptyCells<SessionConfiguration>[];
} = {
  renewed: [
    { kind: "ignored", name: "ignoreLateRenewal", why: "its holders were told to stop", where: ["revoked"] },
    ...isOver,
  ],
  revoked: [
    {
      kind: "ignored",
      name: "ignoreRevocation",
      why: "it has no holder that is yet to be told",
      where: ["opening", "revoked"],
    },
    ...isOver,
  ],
  end: isOver,
};
