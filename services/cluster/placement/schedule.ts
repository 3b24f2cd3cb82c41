/** Decides, from one survey, which moves begin and which running copies give way (M11 of docs/operations/PLACEMENT.md). */
import { invariant } from "#common/errors";
import { find, rootEnsemble } from "#protocol/cluster/cluster-state";
import { maxMoves, type Move } from "#protocol/cluster/placement";
import { isDown, type Layout, planMoves } from "#protocol/cluster/planner";
import { bytesAbove, memoryAbove } from "#protocol/cluster/room";
import { nodeOf } from "#protocol/identifiers";
import { Bookings, type RunningCopy } from "./survey.ts";
import type { SurveyedLayout } from "./surveyed-layout.ts";

export interface Schedule {
  readonly begun: readonly Move[];
  /** The running moves that hold a slot, an ensemble or disk space that a repair needs. */
  readonly displaced: readonly Move[];
}

export function schedule(layout: SurveyedLayout, running: readonly Move[]): Schedule {
  const plan = (kept: readonly Move[], withdrawn: readonly Move[]): Move[] =>
    kept.length >= maxMoves
      ? []
      : planMoves(layout.after(kept, withdrawn), { atOnce: maxMoves - kept.length }).map((move) => layout.moveOf(move));
  const isUrgent = (move: Move): boolean => isRepair(layout, move);
  const begun = plan(running, []);
  const names = new Set([...running, ...begun].map(({ name }) => name));
  invariant(names.size === running.length + begun.length, "an ensemble has one move at a time");
  const optional = running.filter((move) => !isUrgent(move) && layout.stageOf(move) === "proposed");
  if (optional.length === 0) return { begun, displaced: [] };
  const repairs = plan(
    running.filter((move) => !optional.includes(move)),
    optional,
  ).filter(isUrgent);
  const waiting = repairs.length - begun.filter(isUrgent).length;
  if (waiting <= 0) return { begun, displaced: [] };
  const rank = ({ name, add }: Move): number =>
    2 * Number(repairs.some((repair) => repair.name === name)) + Number(repairs.some((repair) => repair.add === add));
  return { begun: begun.filter(isUrgent), displaced: optional.sort((a, b) => rank(b) - rank(a)).slice(0, waiting) };
}

/** Returns the copies that no longer fit, because their ensembles have grown or other data has taken the room. */
export function overflowing({ nodes, copies, ensembles }: SurveyedLayout): RunningCopy[] {
  const disks = new Bookings(nodes);
  return copies
    .toSorted((a, b) => b.remainingBytes - a.remainingBytes)
    .filter(({ ensemble, node, copiedBytes, remainingBytes, isJoint }) => {
      const { disk, memory } = disks.get(node) ?? {};
      const hasRoom = bytesAbove(disk, "abandon") >= 0 && memoryAbove(memory, "abandon") >= 0;
      if (isJoint || ensemble === rootEnsemble || hasRoom) return false;
      disks.incoming(node, -copiedBytes - remainingBytes, find(ensembles, ensemble));
      return true;
    });
}

function isRepair({ nodes }: Layout, { reason, remove }: Move): boolean {
  const source = reason === "leaving" ? find(nodes, nodeOf(remove)) : undefined;
  return reason === "missing" || reason === "lost" || (source !== undefined && isDown(source));
}
