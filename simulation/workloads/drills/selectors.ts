/** Drills that compare lists, watches and mirrors with a map. */
import type { Entry, Selector } from "#services/types/public-types";
import type { Attempt } from "./attempt.ts";

/** These names are in the order of their UTF-8 bytes. The last two have the opposite order in UTF-16. */
const names = ["", "a", "a/", "a/1", "a0", "b", "é", "\uFFFD", "😀"];

export type Model = Map<string, Entry<string>>;

interface Selection {
  readonly selector: Selector;
  /** The keys that the selector covers, in order. */
  readonly keys: readonly string[];
}

export async function selectors(attempt: Attempt): Promise<void> {
  const { random, id, prefix } = attempt;
  const store = attempt.client.ensemble;
  // In a keyspace, keys without a tag are spread over the shards.
  const base = random.pick([prefix, `${id}/`]);
  const keys = names.map((name) => base + name);
  const model: Model = new Map();
  const put = async (key: string): Promise<unknown> => model.set(key, await store.put(key, `v${random.below(1000)}`));
  const mirrored = select(attempt, keys);
  const watched = select(attempt, keys);
  const cleared = select(attempt, keys);
  await Promise.all(keys.filter(() => random.chance(0.7)).map(put));
  const mirror = await store.mirror(mirrored.selector);
  const inMirror = (): Model => new Map(Array.from(mirror.entries(), (entry) => [entry.key, entry]));
  attempt.expect("a new mirror", inMirror(), partOf(model, mirrored));
  const told = inMirror();
  mirror.onChange((entry, key) => (entry === undefined ? told.delete(key) : told.set(key, entry)));
  const copy = await follow(attempt, watched.selector, partOf(model, watched));
  for (let round = 0; round < 4; round += 1) {
    const [gone = "", changed = "", written = ""] = random.shuffle(keys);
    const longer = `${model.get(changed)?.value}++`;
    const extend = (): Promise<Entry<string>> => store.modify(changed, (value) => `${value}+`);
    const [one, other] = await Promise.all([extend(), extend(), store.delete(gone), put(written)]);
    model.set(changed, { ...(one.value === longer ? one : other), value: longer }).delete(gone);
    await checkList(attempt, select(attempt, keys), model);
  }
  attempt.expect("the count of clear", await store.clear(cleared.selector), partOf(model, cleared).size);
  for (const key of cleared.keys) model.delete(key);
  const asked = random.shuffle([...keys, base]);
  attempt.expect(
    "getMany",
    await store.getMany(asked),
    asked.map((key) => model.get(key)),
  );
  await attempt.eventually("a mirror", inMirror, partOf(model, mirrored));
  await attempt.eventually("a mirror's listener", () => told, partOf(model, mirrored));
  await attempt.eventually("a watch", () => copy, partOf(model, watched));
}

function select({ random }: Attempt, keys: readonly string[]): Selection {
  const from = random.below(random.pick([2, keys.length - 1]));
  const to = random.between(from + 1, keys.length - 1);
  const [start = "", end = ""] = [keys[from], keys[to]];
  if (random.chance(0.25)) return { selector: { key: start }, keys: [start] };
  if (random.chance(0.5)) return { selector: { start, end }, keys: keys.slice(from, to) };
  return { selector: { prefix: start }, keys: keys.filter((key) => key.startsWith(start)) };
}

function partOf(model: Model, { keys }: Selection): Model {
  return new Map(keys.flatMap((key) => model.get(key) ?? []).map((entry) => [entry.key, entry]));
}

/** Keeps a copy by a watch that often ends and resumes at its cursor. @returns the copy, once the watch has synced. */
export async function follow(attempt: Attempt, selector: Selector, present: Model): Promise<Model> {
  const { random, client } = attempt;
  const first = random.pick(["all", "now"] as const);
  const copy: Model = new Map(first === "now" ? present : []);
  let isSynced = false;
  // A watch that resumes before `synced` starts over, so it has to be left alone in the end.
  let breaksLeft = 5;
  const run = async (): Promise<void> => {
    for (let from: typeof first | { cursor: string } = first; ; await attempt.pause(random.below(5)))
      for await (const event of client.ensemble.watch(selector, { from })) {
        if (event.type === "put") copy.set(event.entry.key, event.entry);
        else if (event.type === "delete") copy.delete(event.key);
        else if (event.type === "reset") copy.clear();
        else if (!isSynced) attempt.expect("a watch at synced", copy, present);
        isSynced ||= event.type === "synced";
        from = { cursor: event.cursor };
        if (random.chance(0.2) && (breaksLeft -= 1) >= 0) break;
      }
  };
  void attempt.beside(run());
  await attempt.eventually("a watch syncs", () => isSynced, true);
  return copy;
}

export async function checkList(attempt: Attempt, selection: Selection, model: Model): Promise<void> {
  const { random, client } = attempt;
  const wanted = [...partOf(model, selection).values()];
  const limit = 1 + Math.floor(wanted.length / random.between(1, 3));
  const options = { limit, reverse: random.chance(0.5), values: random.chance(0.7) };
  const rowOf = ({ key, version, value }: Entry<string | undefined>): unknown => [
    key,
    version,
    options.values && value,
  ];
  if (options.reverse) wanted.reverse();
  let cursor: string | undefined;
  for (let at = 0; at <= wanted.length; at += limit) {
    const listing = client.ensemble.list(selection.selector, { ...options, cursor });
    const what = `the list ${JSON.stringify({ ...selection.selector, ...options })} from ${at}`;
    attempt.expect(what, (await listing.toArray()).map(rowOf), wanted.slice(at, at + limit).map(rowOf));
    ({ cursor } = listing);
  }
}
