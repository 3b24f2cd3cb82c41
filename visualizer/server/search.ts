/** Searches all entries that the inspector holds for the lines of a pane. */
import { ActorNames } from "../application/actor-names.ts";
import { LineText } from "../history/line-text.ts";
import { isInnerStep, matcherOf, maxLines } from "../history/lines.ts";
import type { AskSearch, Found, MachineChart, StreamEntry } from "../history/stream.ts";
import type { LiveState } from "./live-state.ts";

/** The limit on the JSON of each kind of line in one answer. */
const maxCharacters = 16_000_000;

export interface Searched {
  readonly live: LiveState;
  readonly charts: readonly MachineChart[];
  readonly isProgram: boolean;
  /** Lets the process do other work between two blocks. @returns whether the answer is still wanted. */
  pause(): Promise<boolean>;
}

export async function search(
  { id, query, after }: AskSearch,
  { live, charts, isProgram, pause }: Searched,
): Promise<Found> {
  const { serial } = live;
  const found: StreamEntry[] = [];
  const rooms = [0, 1].map(() => ({ lines: maxLines, characters: maxCharacters }));
  let isCut = false;
  for (const { base, entries } of live.retention.newestAfter(after)) {
    const records = entries.flatMap((entry) => (entry.what === "record" ? entry.record : []));
    const names = isProgram ? new ActorNames([...base.actors, ...records].map(({ actor }) => actor)) : undefined;
    const matches = matcherOf(query, new LineText(charts, names));
    for (const entry of entries.toReversed()) {
      if (entry.serial <= after || !matches(entry)) continue;
      const room = rooms[Number(isInnerStep(entry))]!;
      if (room.lines === 0 || room.characters <= 0) {
        isCut = true;
        continue;
      }
      room.lines -= 1;
      room.characters -= JSON.stringify(entry).length;
      found.push(entry);
    }
    if (!(await pause())) break;
  }
  return { type: "search", id, serial, entries: found.reverse(), isCut };
}
