/** The cells that the move's chart leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { MoveEvent } from "./machine.ts";

export const moveStates = ["checking", "requesting", "copying", "switching", "done", "abandoned", "stopped"] as const;
export type MoveState = (typeof moveStates)[number];

type Cells = EmptyCells<MoveState>;

const afterEnd: Cells = {
  kind: "ignored",
  name: "ignoreAfterEnd",
  why: "the move has ended, and its actor is final",
  where: ["done", "abandoned", "stopped"],
};

function leftToSurvey(...where: readonly MoveState[]): Cells {
  return { kind: "ignored", name: "ignoreAnswer", why: "the next survey shows how far the change has come", where };
}

export const moveEmptyCells: { readonly [T in MoveEvent["type"]]: readonly Cells[] } = {
  surveyed: [afterEnd],
  changed: [leftToSurvey("checking"), afterEnd],
  refused: [leftToSurvey("checking"), afterEnd],
  unanswered: [leftToSurvey("checking", "copying", "switching"), afterEnd],
  stop: [afterEnd],
};
