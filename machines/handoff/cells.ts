/** The cells that the handoff's chart leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { HandoffEvent } from "./machine.ts";

export const handoffStates = ["idle", "comparing", "sending", "pausing", "releasing", "backOff", "stopped"] as const;
export type HandoffState = (typeof handoffStates)[number];

type Cells = EmptyCells<HandoffState>;

const afterStop: Cells = { kind: "ignored", name: "ignoreAfterStop", why: "the handoff has ended", where: ["stopped"] };

/** The cells of an event that reports the end of an effect, which only the states `awaited` have started. */
function resultCells(...awaited: readonly HandoffState[]): readonly Cells[] {
  const where = handoffStates.filter((state) => state !== "stopped" && !awaited.includes(state));
  return [{ kind: "ignored", name: "ignoreOldResult", why: "this state has not started that work", where }, afterStop];
}

export const handoffEmptyCells: { readonly [T in HandoffEvent["type"]]: readonly Cells[] } = {
  due: [
    {
      kind: "ignored",
      name: "ignoreWhileRunning",
      why: "the next handoff takes the changes that this one misses",
      where: ["comparing", "sending", "pausing", "releasing", "backOff"],
    },
    afterStop,
  ],
  outdated: [afterStop],
  compared: resultCells("comparing"),
  acknowledged: resultCells("sending"),
  exhausted: resultCells("sending"),
  released: resultCells("releasing"),
  failed: resultCells("comparing", "sending", "releasing"),
  stop: [afterStop],
};
