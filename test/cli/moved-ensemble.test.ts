// @module-tag slow
/** An export and an import make nothing permanent, and name the counters that they lack (docs/guides/IMPORT.md). */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { useCommandLine } from "./in-process.ts";

const { cluster, quorate, path, save } = useCommandLine("demo", "copy");

async function storeNamed(name: string) {
  const client = await cluster().connect();
  if (name === "demo") return client.ensemble(name);
  await client.admin.ensureKeyspace(name, { shards: 2 });
  return client.keyspace(name);
}

it.each(["demo", "spread"])("an export of %s has its entries, and says so if it lacks a counter", async (name) => {
  const store = await storeNamed(name);
  await Promise.all([store.put("invoices/1", 1), store.acquire("invoices/lock")]);
  expect(await quorate(`kv export ${name} --out`, path("all.jsonl"))).toMatchObject({ code: 0, err: "" });
  await store.counter("invoices/number").add(4711);
  const exported = async (rest: string) => {
    const { code, err } = await quorate(`kv export ${name}${rest} --out`, path("all.jsonl"));
    return { code, err, text: readFileSync(path("all.jsonl"), "utf8") };
  };
  const text = '{"key":"invoices/1","value":1}\n';
  for (const rest of ["", " invoices/", " --json"])
    expect(await exported(rest)).toEqual({ code: 0, err: expect.stringMatching(/counters.*quorate backup/), text });
  expect(await exported(" --no-counters")).toEqual({ code: 0, err: "", text });
  expect(await exported(" orders/")).toEqual({ code: 0, err: "", text: "" });
});

it.each(["demo", "spread"])("an entry of a session in %s reaches no copy unasked", async (name) => {
  const store = await storeNamed(name);
  const session = await store.session({ ttlMs: 60_000 });
  await store.put("s/plain", 1);
  await store.put("s/held", Buffer.of(1), { session });
  const imported = (file: string, ...flags: string[]) => quorate("kv import copy --dry-run", file, ...flags);
  for (const format of ["jsonl", "json", "csv"]) {
    await quorate(`kv export ${name} s/ --out`, path(`s.${format}`));
    expect((await imported(path(`s.${format}`))).out).toContain(" 1 entries");
  }
  const listed = save("listed", (await quorate(`kv list ${name} s/ --json`)).out);
  expect(await imported(listed)).toMatchObject({ code: 1, err: expect.stringMatching(/"s\/held".*--leased skip/) });
  expect(await imported(listed, "--leased", "skip")).toMatchObject({
    out: expect.stringContaining(" 1 entries"),
    err: "",
  });
});
