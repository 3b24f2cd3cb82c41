/** Streams of calls for `offer` in virtual-cluster.mjs. A call gets its client and its number. */
export const text = (bytes) => "x".repeat(bytes);
export const steady = (perSecond, seconds, call) => ({
  count: Math.ceil(perSecond * seconds),
  gapMs: 1000 / perSecond,
  call,
});
export const burst = (count, call) => ({ count, gapMs: 0, call });

export const put =
  (bytes, options) =>
  ({ store }, n) =>
    store.put(`${bytes}/${n}`, text(bytes), options);
export const get =
  (options) =>
  ({ store }) =>
    store.get("first", options);
export const ringPut =
  (bytes, options) =>
  ({ ring }, n) =>
    ring.put(`${options?.w}/${n}`, text(bytes), options);
export const ringGet =
  (options) =>
  ({ ring }) =>
    ring.get("first", options);
