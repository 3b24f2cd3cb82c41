/** The streams of calls that a world's clients make. */
import { put, ringGet, ringPut, steady } from "../../releases/same-work/streams.mjs";
import { pageGapMs, timeoutOf } from "./bounds.mjs";

/** This ensemble is written once, and from then on only read. */
export const idleEnsemble = "idle";
/** Both ensembles have these keys. */
export const listedKeys = ["listed/0", "listed/1", "listed/2"];

async function list(store, selector, options) {
  const entries = await store.list(selector, options).toArray();
  if (entries.length !== listedKeys.length) throw new Error(`a list has ${entries.length} entries`);
}

async function syncWatch(store, selector, options) {
  for await (const { type } of store.watch(selector, options)) if (type === "synced") return;
}

/**
 * Returns each kind of small call. A kind has `steps` requests in a row, and a world's load has it with its `feature`.
 * Each round has its own keys and locks, because a fault can leave one taken.
 */
function kindsOf(round, options) {
  async function lockAndRelease({ store, session }, n) {
    const lock = await store.acquire(`lock/${round}/${n}`, { ...options, session });
    await lock.release(options);
  }
  function count({ store }, n) {
    const key = `count/${round}/${n}`;
    return store.transaction(async (tx) => tx.put(key, ((await tx.get(key))?.value ?? 0) + 1), options);
  }
  // Each call has its own range, because a leader answers a repeated one from its cache.
  const range = (n) => ({ start: "listed/", end: `listed/z/${round}/${n}` });
  const idle = { feature: "idle ensemble", ensemble: idleEnsemble };
  return [
    { name: "puts", isWrite: true, call: ({ store }, n) => store.put(`small/${round}/${n}`, n, options) },
    { name: "gets", call: ({ store }) => store.get(listedKeys[0], options) },
    { name: "watches", readsPage: true, steps: 2, call: ({ store }, n) => syncWatch(store, range(n), options) },
    { name: "locks", feature: "locks", isWrite: true, steps: 2, call: lockAndRelease },
    { name: "lists", readsPage: true, feature: "lists", call: ({ store }, n) => list(store, range(n), options) },
    { name: "transactions", feature: "transactions", isWrite: true, steps: 2, call: count },
    { ...idle, name: "idle gets", call: ({ api }) => api.ensemble(idleEnsemble).get(listedKeys[0], options) },
    {
      ...idle,
      name: "idle lists",
      readsPage: true,
      call: ({ api }, n) => list(api.ensemble(idleEnsemble), range(n), options),
    },
  ].map((kind) => ({ ensemble: "demo", steps: 1, ...kind }));
}

/** Returns the kinds of calls with which a bystander probes the ensembles during a fault. */
export function probesOf({ features }, round, options) {
  return kindsOf(round, options).filter(({ ensemble }) => ensemble === "demo" || features.includes("idle ensemble"));
}

/** Returns the world's load as streams, each with a name and the `steps` of its calls. */
export function streamsOf(world, seconds, round) {
  const { perSecond, bytes, features } = world;
  const timeoutMs = timeoutOf(world);
  const options = { timeoutMs };
  const stream = (name, rate, call, steps = 1) => ({ name, steps, ...steady(rate, seconds, call) });
  const seldom = Math.min(perSecond, 10);
  const streams = [stream("puts", perSecond, put(bytes, options))];
  if (features.includes("gets")) streams.push(stream("gets", perSecond, ({ store }) => store.get("sized", options)));
  for (const { name, feature, call, steps, readsPage } of kindsOf(round, options))
    if (features.includes(feature))
      streams.push(stream(name, readsPage ? Math.min(seldom, 1000 / pageGapMs(world)) : seldom, call, steps));
  if (features.includes("ring"))
    streams.push(stream("ring puts", seldom, ringPut(bytes, options)), stream("ring gets", seldom, ringGet(options)));
  return streams;
}
