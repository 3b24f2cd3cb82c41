/** Law: every change of a key is one revision, the last revision is what `get` returns, and writes answer as without a history (H1). */
import { expect, it } from "vitest";
import type { EnsembleClient, Entry } from "#services/types/public-types";
import { streamOf } from "#simulation/random";
import { sized } from "#test/support/short-run";
import { brief, keeping } from "./keeping.ts";

const keys = ["a", "a0", "\u0000a", "é".repeat(512), "😀/1/a"];
const lifetimes = [{}, {}, { ttlMs: 20_000 }, { keepTtl: true }, { keepTtl: true, ttlMs: 20_000 }, { keepTtl: false }];

it.each(Array.from({ length: sized(6, 60) }, (_, at) => at + 1))("drawn writes, seed %i", async (seed) => {
  const random = streamOf(seed, "history");
  const kept = random.pick([1, 3, 64]);
  const { cluster, client, store, end } = await keeping(kept);
  const plain = client.ensemble("plain");
  const expected = new Map(keys.map((key) => [key, [] as unknown[]]));
  const last = new Map<string, Entry<unknown> | undefined>();
  for (let step = 0; step < 60; step += 1) {
    const [key = "", other = ""] = random.shuffle(keys);
    const [lifetime, isStale, by] = [random.pick(lifetimes), random.chance(0.2), random.pick([1, 2, 13])];
    const versionIn = async (one: EnsembleClient) => (isStale ? undefined : (await one.get(key))?.version) ?? "0.1";
    const calls: Record<string, (one: EnsembleClient) => Promise<unknown>> = {
      put: (one) => one.put(key, step, lifetime),
      create: (one) => one.create(key, step, lifetime),
      update: async (one) => one.update(key, await versionIn(one), step, lifetime),
      modifyWith: (one) => one.modifyWith(key, "add", { argument: by, initial: 100 }, lifetime),
      guarded: (one) => one.lock("l", (guard) => one.put(key, step, { ...lifetime, guard })),
      commit: (one) =>
        one
          .atomic()
          .put(key, step, lifetime)
          .delete(other)
          .commit()
          .then(() => undefined),
      touch: (one) => one.touch(key, 20_000),
      delete: (one) => one.delete(key),
      safeDelete: async (one) => one.safeDelete(key, await versionIn(one)),
      purge: (one) => one.purge(key),
      expire: () => Promise.resolve(),
    };
    const name = random.pick(Object.keys(calls));
    const shown = (entry: unknown) => {
      const { value, expiresInMs } = (entry ?? {}) as Entry<unknown>;
      return { value, expires: expiresInMs !== undefined };
    };
    const outcomeIn = (one: EnsembleClient) =>
      calls[name]!(one).then(shown, ({ code, message }) => `${code} ${message.replace(/ensemble \w+/, "")}`);
    const [recorded, unrecorded] = await end(Promise.all([store, plain].map(outcomeIn)));
    expect({ step, name, outcome: recorded }).toEqual({ step, name, outcome: unrecorded });
    if (name === "expire") await cluster.clock.advance(25_000);
    for (const [one, revisions] of expected) {
      const [entry, twin, history] = await end(Promise.all([store.get(one), plain.get(one), store.history(one)]));
      if (name === "purge" && one === key && revisions.length > 0) revisions.splice(0, Infinity, "purge");
      else if (entry?.version !== last.get(one)?.version)
        revisions.push(entry?.value ?? (name === "expire" ? "expire" : "delete"));
      last.set(one, entry);
      expect([step, name, shown(entry), history.map(brief)]).toEqual([step, name, shown(twin), revisions.slice(-kept)]);
      if (entry !== undefined) expect(history.at(-1)).toMatchObject({ version: entry.version, user: "any" });
    }
  }
});
