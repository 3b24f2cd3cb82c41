/** The cells that the chart of a watch leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { WatchLifecycleEvent } from "./machine.ts";

const catchingUp = [
  "catchingUp.inheriting",
  "catchingUp.replaying",
  "catchingUp.searching",
  "catchingUp.comparing",
  "catchingUp.settling",
] as const;
const live = ["live.listing", "live.resting", "live.renewing", "live.awaiting", "live.rechecking"] as const;
const notLive = ["registering", ...catchingUp, "retrying.listing", "retrying.resting"] as const;

export const watchConfigurations = [
  "registering",
  ...catchingUp,
  ...live,
  "retrying.listing",
  "retrying.resting",
  "closed",
] as const;
type WatchConfiguration = (typeof watchConfigurations)[number];
type WatchCells = readonly EmptyCells<WatchConfiguration>[];

function ignored(name: string, why: string, where: readonly WatchConfiguration[]): WatchCells {
  return [{ kind: "ignored", name, why, where }];
}

/** Returns the cells of an event that reports the outcome of an effect, which only `states` start. */
function outcomeIn(...states: readonly WatchConfiguration[]): WatchCells {
  const where = watchConfigurations.filter((configuration) => !states.includes(configuration));
  return ignored("ignoreStrayOutcome", "no work that can end in this way is running", where);
}

const isOver = ignored("ignoreAfterEnd", "a watch that has ended does not come back", ["closed"]);

export const watchEmptyCells: { readonly [T in WatchLifecycleEvent["type"]]: WatchCells } = {
  confirmed: outcomeIn(...live),
  late: outcomeIn("live.renewing"),
  behind: outcomeIn("registering", ...live),
  inherited: outcomeIn("catchingUp.inheriting"),
  replayed: outcomeIn("catchingUp.replaying"),
  historyLost: outcomeIn("catchingUp.replaying"),
  compared: outcomeIn("catchingUp.searching", "catchingUp.comparing"),
  caughtUp: outcomeIn("catchingUp.settling"),
  incomplete: outcomeIn(...catchingUp),
  listed: outcomeIn("live.listing", "retrying.listing"),
  failed: outcomeIn("registering", ...catchingUp, ...live, "retrying.listing"),
  gap: [...ignored("ignoreGapWhileBehind", "a catch-up looks for gaps before the watch goes live", notLive), ...isOver],
  due: isOver,
  close: isOver,
};
