/** The drill that crosses the limits of a page, a scan, a reply and a leaf of the index. It is costly, so it is rarely large. */
import type { Attempt } from "./attempt.ts";
import { checkList, follow, type Model } from "./selectors.ts";

const commitKeys = 400;

export async function manyKeys(attempt: Attempt): Promise<void> {
  const { random, prefix, client, stage } = attempt;
  const store = client.ensemble;
  const { diskBytes, memoryBytes } = stage.setup;
  // The checker of moves assumes that a limited disk grows slowly.
  const isLarge = (diskBytes ?? memoryBytes) === undefined && random.chance(0.25);
  const [length, bytes] = isLarge
    ? random.pick([
        [1100, 0],
        [300, 0],
        [12, 40_000],
      ] as const)
    : [35, 0];
  const keys = Array.from({ length }, (_, index) => `${prefix}${1000 + index}`);
  const model: Model = new Map();
  const write = async (some: readonly string[], value: string | null): Promise<void> => {
    for (let at = 0; at < some.length; at += commitKeys) {
      const part = some.slice(at, at + commitKeys);
      const atomic = part.reduce(
        (all, key) => (value === null ? all.delete(key) : all.put(key, value)),
        store.atomic(),
      );
      const { versions } = await atomic.commit();
      for (const key of part)
        if (value === null) model.delete(key);
        else model.set(key, { key, value, version: versions.get(key) ?? "" });
    }
    await checkList(attempt, { selector: { prefix }, keys }, model);
  };
  const copy = await follow(attempt, { prefix }, new Map());
  await write(keys, "first".padEnd(bytes));
  await attempt.eventually("a watch of many keys", () => copy, model);
  // The leader empties the commit record after a second.
  await attempt.pause(random.below(1500));
  const away = attempt.startProcess();
  const mirror = await away.ensemble.mirror({ prefix });
  away.bus.setConnected(false);
  await write(keys.slice(1, -1), null);
  await write(random.shuffle(keys).slice(0, 10), "second".padEnd(bytes));
  away.bus.setConnected(true);
  const mirrored = (): Model => new Map(Array.from(mirror.entries(), (entry) => [entry.key, entry]));
  await attempt.eventually("a mirror that was cut off", mirrored, model);
  await attempt.eventually("a watch of many deletions", () => copy, model);
}
