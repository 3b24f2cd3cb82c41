/** The streams of calls that a world's clients make. */
import { put, ringGet, ringPut, steady } from "../releases/same-work/streams.mjs";
import { timeoutOf } from "./bounds.mjs";

export function streamsOf(world, seconds, round) {
  const { perSecond, bytes, features } = world;
  const options = { timeoutMs: timeoutOf(world) };
  const seldom = (call) => steady(Math.min(perSecond, 10), seconds, call);
  // Each round has its own locks, because a fault can leave one taken.
  async function lockAndRelease({ store, session }, n) {
    const lock = await store.acquire(`lock/${round}/${n}`, { ...options, session });
    await lock.release(options);
  }
  const streams = { puts: steady(perSecond, seconds, put(bytes, options)) };
  if (features.includes("gets")) streams.gets = steady(perSecond, seconds, ({ store }) => store.get("sized", options));
  if (features.includes("locks")) streams.locks = seldom(lockAndRelease);
  if (features.includes("ring")) {
    streams["ring puts"] = seldom(ringPut(bytes, options));
    streams["ring gets"] = seldom(ringGet(options));
  }
  return streams;
}
