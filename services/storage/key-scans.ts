/** Reads ranges of keys for lists and watches: the index gives the keys, and the log their objects. */
import { KeySum } from "#machines/protocol/operations/key-sum";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { KeyRange, KeyScan, ScannedKey, ScanResult } from "#machines/protocol/ports";
import type { Contents } from "./contents.ts";
import { addToSum, newAllowance, selectRows } from "./index/key-ranges.ts";
import { isTombstoneIn } from "./index/row.ts";
import { offsetOf, type Row } from "./index/rows.ts";
import { decodeVerified } from "./objects/object-codec.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** Implements `Storage.scan`. */
export async function scanKeys(contents: Contents, ensemble: EnsembleName, scan: KeyScan): Promise<ScanResult> {
  const index = contents.of(ensemble);
  const { selected, last } = selectRows(index, scan);
  const lastKey = last === 0 ? null : index.rows.key(last);
  const found = selected.map((row): Mutable<ScannedKey> => {
    const isDeleted = isTombstoneIn(index.rows.view(row), offsetOf(row));
    return { key: index.rows.key(row), isDeleted, object: undefined };
  });
  // A large value is left to the reader, which may have no room for it.
  const places = selected.map((row) => index.placeOf(row)).map((place) => (place?.isLarge ? undefined : place));
  const records = await contents.reads.readAll(places);
  for (let at = 0; at < found.length; at++) {
    const [scanned, row, place, record] = [
      found[at] as Mutable<ScannedKey>,
      selected[at] as Row,
      places[at],
      records[at],
    ];
    // A key that was written or moved during the read is left to the reader too.
    if (place === undefined || record === undefined || !index.isAt(row, place)) continue;
    const decoded = decodeVerified(ensemble, scanned.key, record);
    if (decoded.ok && index.names(row, decoded.value)) scanned.object = decoded.value;
  }
  return { keys: found, last: lastKey };
}

/** Implements `Storage.sums`. @param current returns the contents, and throws once the store is closed. */
export async function sumKeys(
  current: () => Contents,
  ensemble: EnsembleName,
  ranges: readonly KeyRange[],
): Promise<KeySum[]> {
  const sums: KeySum[] = [];
  let allowance = newAllowance();
  for (const { start, end } of ranges) {
    const sum = new KeySum();
    for (let from: string | null = start; ; allowance = newAllowance()) {
      from = addToSum(current().of(ensemble), { start: from, end }, sum, allowance);
      if (from === null) break;
      await current().db.pause();
    }
    sums.push(sum);
  }
  return sums;
}
