// @module-tag slow
/** "Warnings" in docs/reference/API.md: each cause warns once, and a deliberate use is silent. */
import Keyv from "keyv";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { KeyvQuorate } from "#api/keyv";
import { syncMirror } from "#api/quorate";
import { useCommandLine } from "#test/cli/in-process";
import { patience } from "#test/support/test-cluster";

const { cluster } = useCommandLine("e");
const warnings: string[] = [];
const once = (words: string) => [expect.stringContaining(words)];

async function newClient() {
  const client = await cluster().connect();
  onTestFinished(() => client.close());
  return client;
}

beforeEach(() => {
  warnings.length = 0;
  const spy = vi.spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)));
  onTestFinished(() => spy.mockRestore());
});

it("modify reads through the store's get, which a program may have wrapped", async () => {
  const store = (await newClient()).ensemble("e");
  const get = vi.spyOn(store, "get");
  await store.modify("wrapped", () => 1);
  expect(get).toHaveBeenCalledOnce();
});

it("a transaction that reads or deletes an expiring entry is silent", async () => {
  const store = (await newClient()).ensemble("e");
  await store.put("k", 1, { ttlMs: 3_600_000 });
  await store.transaction(async (tx) => tx.put("copy", (await tx.get("k"))?.value));
  await store.transaction(async (tx) => (tx.put("k", (await tx.get("k"))?.value), tx.delete("k")));
  expect(warnings).toEqual([]);
});

it("each listener that throws is reported once, with its error", async () => {
  const client = await newClient();
  const store = client.ensemble("e");
  const mirror = await store.mirror({ prefix: "flags/" });
  mirror.onChange((_, key) => expect.fail(`first at ${key}`));
  mirror.onChange(() => expect.fail("second"));
  client.watchLeader("e", () => expect.fail("third"));
  client.watchConnection(() => expect.fail("fourth"));
  for (const key of ["flags/a", "flags/b"]) await store.put(key, true);
  await syncMirror(mirror);
  await vi.waitUntil(() => warnings.length >= 4, patience);
  await mirror.close();
  expect(warnings.map((text) => /first|second|third|fourth/.exec(text)?.[0] ?? "").sort()).toEqual([
    "first",
    "fourth",
    "second",
    "third",
  ]);
});

it.each([0, 1])("a failed mirror with %i listeners is reported as often", async (count) => {
  const client = await newClient();
  const name = `doomed${count}`;
  await client.admin.ensureEnsemble(name, { members: ["n1"] });
  const mirror = await client.ensemble(name).mirror();
  if (count > 0) mirror.onChange(() => undefined);
  await client.admin.deleteEnsemble(name);
  await vi.waitUntil(() => mirror.signal.aborted, patience);
  expect(warnings).toHaveLength(count);
});

describe("Keyv", () => {
  it.each(["set", "get", "delete", "clear"])("warns if %s finds no ensemble", async (call) => {
    const cache = new Keyv({ store: new KeyvQuorate((await newClient()).ensemble("cahce")), namespace: "codes" });
    await Promise.all([1, 2].map(() => cache[call]("alice", 1)));
    expect(warnings).toEqual(once("cahce fail with NO_SUCH_ENSEMBLE"));
  });

  it("warns of a clear that reaches another namespace", async () => {
    const store = (await newClient()).ensemble("e");
    const [outer, inner] = ["app", "app:users"].map(
      (namespace) => new Keyv({ store: new KeyvQuorate(store), namespace }),
    );
    await inner.clear();
    expect(warnings).toEqual([]);
    await outer.clear();
    expect(warnings).toEqual(once("also clears"));
  });

  it("does not remember a namespace for each of many users", async () => {
    const store = (await newClient()).ensemble("e");
    for (let n = 0; n < 2000; n += 1) new KeyvQuorate(store).namespace = `user${n}:cart`;
    await new Keyv({ store: new KeyvQuorate(store), namespace: "user1999" }).clear();
    expect(warnings).toEqual([]);
  });

  it("works on a stand-in whose calls return no promise", async () => {
    const values = new Map();
    const standIn = {
      put: values.set.bind(values),
      getMany: (keys) => keys.map((key) => ({ value: values.get(key) })),
    };
    const cache = new Keyv({ store: new KeyvQuorate(standIn as never) });
    expect([await cache.set("alice", 1), await cache.get("alice")]).toEqual([true, 1]);
  });
});
