/** Searches all entries that the inspector holds for the lines of the log or the sequence. It filters before it limits. */
import { ActorNames } from "../application/actor-names.ts";
import { sentBy } from "../cluster/causes.ts";
import { countSkipped, isRoutine, Receipts } from "../cluster/sequence.ts";
import { LineText } from "../history/line-text.ts";
import { firstJudged, isSequence, matcherOf, newestLines, receiptReach, roomsOf } from "../history/lines.ts";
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
  const isDrawn = isSequence(query);
  const from = firstJudged(query, after);
  const found: StreamEntry[] = [];
  const { size, of } = roomsOf(query);
  const rooms = [0, 1].map(() => ({ lines: size, characters: maxCharacters, older: 0 }));
  const receipts = new Receipts();
  let untold = 0;
  for (const { base, entries } of live.retention.newestAfter(firstJudged(query, from), query.lists === "moves")) {
    const records = entries.flatMap((entry) => (entry.what === "record" ? entry.record : []));
    const names = isProgram ? new ActorNames([...base.actors, ...records].map(({ actor }) => actor)) : undefined;
    const matches = matcherOf(query, new LineText(charts, names));
    for (const entry of entries.toReversed()) {
      if (isDrawn && (query.lists === "heartbeats" || !isRoutine(entry))) receipts.add(entry);
      const room = rooms[of(entry)]!;
      if (entry.serial <= from || room.older > 0) continue;
      if (entry.serial > after && entry.serial <= (query.upTo ?? serial)) untold += countSkipped([entry]);
      if (!matches(entry)) continue;
      // An entry that has only arrows of sent messages takes no room yet, because their receipts may have those rows.
      if (isDrawn && !matches(entry, () => "taken")) found.push(entry);
      else if (room.lines === 0 || room.characters <= 0) room.older = entry.serial;
      else {
        room.lines -= 1;
        room.characters -= JSON.stringify(entry).length;
        found.push(entry);
      }
    }
    const isComplete = isDrawn && (entries[0]?.serial ?? serial) < rooms[0]!.older - receiptReach;
    if (isComplete || !(await pause())) break;
  }
  const older = Math.max(...rooms.map((room) => room.older));
  const hasRow = matcherOf({ ...query, filter: "" }, new LineText(charts));
  const lines = newestLines(query, { entries: isDrawn ? withFates(found, receipts, hasRow) : found, older });
  return { type: "search", id, serial, ...lines, untold };
}

/** Keeps the entries that have a row, and tells each what has become of its messages. */
function withFates(
  entries: readonly StreamEntry[],
  { fateOf }: Receipts,
  hasRow: ReturnType<typeof matcherOf>,
): StreamEntry[] {
  return entries
    .filter((entry) => hasRow(entry, fateOf))
    .map((entry) => {
      if (entry.what !== "record" || !("sent" in entry.record.data)) return entry;
      return { ...entry, fates: sentBy(entry).map((sent, index) => fateOf(entry, sent, index)) };
    });
}
