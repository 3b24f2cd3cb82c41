/** Drills for entries that end with their TTL or their session. */
import { followName } from "../keys/clients.ts";
import { lockTtlMs } from "../locks/turns.ts";
import { codeOf } from "../stage.ts";
import type { Attempt } from "./attempt.ts";

const shortMs = 600;
const longMs = 3_600_000;

/** Each kind of write sets, replaces or removes a TTL, and an expired entry is absent for every call. */
export async function ttls(attempt: Attempt): Promise<void> {
  const { prefix, random } = attempt;
  const store = attempt.client.ensemble;
  const write = (name: string, ttlMs?: number): Promise<unknown> =>
    random.pick<(key: string) => Promise<unknown>>([
      (key) => store.put(key, name, { ttlMs }),
      (key) => store.modify(key, () => name, { ttlMs, keepTtl: false }),
      (key) => store.atomic().put(key, name, { ttlMs }).commit(),
      (key) => store.transaction((tx) => tx.put(key, name, { ttlMs })),
    ])(prefix + name);
  const rewrite = (name: string, firstMs?: number, thenMs?: number): Promise<unknown> =>
    write(name, firstMs).then(() => write(name, thenMs));
  const key = `${prefix}touched`;
  const { version } = await store.create(key, "touched", { ttlMs: longMs });
  const mirror = await store.mirror({ prefix });
  await Promise.all([rewrite("kept", shortMs), rewrite("longer", shortMs, longMs), store.touch(key, 2 * longMs)]);
  const touched = await store.get(key);
  attempt.expect("a touched entry", [touched?.version, Math.round((touched?.expiresInMs ?? 0) / longMs)], [version, 2]);
  await attempt.eventually("a mirror", () => mirror.get(key)?.version, version);
  await Promise.all([
    rewrite("shorter", longMs, shortMs),
    rewrite("plain", undefined, shortMs),
    store.touch(key, shortMs),
  ]);
  // A mirror reads no key, so the leader has to find these expiries by itself.
  const mirrored = (): string[] => Array.from(mirror.entries(), ({ value }) => value).sort();
  if (random.chance(0.5)) await attempt.eventually("a mirror after the TTL", mirrored, ["kept", "longer"]);
  await attempt.eventually("a list after the TTL", () => valuesOf(attempt), ["kept", "longer"]);
  await attempt.expectCode("an update of an expired entry", store.update(key, version, "x"), "PRECONDITION_FAILED");
  await store.create(key, "again");
  const hours = (await store.list({ prefix }).toArray()).map(
    ({ expiresInMs }) => expiresInMs && Math.round(expiresInMs / longMs),
  );
  attempt.expect("the TTLs in hours", hours, [undefined, 1, undefined]);
  const kept = await store.modifyWith(`${prefix}longer`, followName, { argument: "next" }, { keepTtl: true });
  attempt.expect(
    "a modifier on an expiring entry",
    [kept.value, Math.round((kept.expiresInMs ?? 0) / longMs)],
    ["next<longer", 1],
  );
}

/** A session takes exactly its own entries with it, whether it ends or its process dies. */
export async function sessionEntries(attempt: Attempt): Promise<void> {
  const { prefix, random } = attempt;
  const owner = attempt.startProcess();
  const store = attempt.client.ensemble;
  const owned = owner.ensemble;
  const [session, heir] = await Promise.all([owned.session({ ttlMs: lockTtlMs }), store.session({ ttlMs: longMs })]);
  await Promise.all(["freed", "moved", "put"].map((name) => owned.put(prefix + name, name, { session })));
  await owned.atomic().put(`${prefix}committed`, "committed", { session }).commit();
  await Promise.all([store.put(`${prefix}freed`, "freed"), store.put(`${prefix}moved`, "moved", { session: heir })]);
  if (random.chance(0.5)) await store.touch(`${prefix}put`, longMs).catch(codeOf);
  const isSlow = !attempt.stage.isHealed;
  if (isSlow) await attempt.pause(random.below(2 * lockTtlMs));
  const values = await valuesOf(attempt);
  if (!session.signal.aborted)
    attempt.expect("a live session's entries", values, ["committed", "freed", "moved", "put"]);
  if (isSlow && random.chance(0.5)) attempt.kill(owner);
  else await session.end();
  await attempt.eventually("the entries after a session", () => valuesOf(attempt), ["freed", "moved"]);
}

async function valuesOf({ client, prefix }: Attempt): Promise<string[]> {
  return (await client.ensemble.list({ prefix }).toArray()).map(({ value }) => value);
}
