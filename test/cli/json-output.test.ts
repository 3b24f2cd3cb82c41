// @module-tag slow
/** Under `--json`, a script may parse both streams together (docs/reference/CLI.md). */
import { expect, it } from "vitest";
import { useCommandLine } from "./in-process.ts";

const { cluster, quorate, path, save } = useCommandLine("demo");

it.each(["kv put demo lease held --ttl 30000", "kv put demo price 10.50", "kv delete demo absent"])(
  "%s warns a person, and not a script",
  async (line) => {
    expect(await quorate(line)).toMatchObject({ code: 0, err: expect.stringMatching(/^warning: /) });
    expect(await quorate(line, "--json")).toMatchObject({ code: 0, err: "" });
    expect(await quorate(`--json ${line}`)).toMatchObject({ code: 0, err: "" });
  },
);

it.each(["demo", "spread"])("an export of %s warns of the counters with its prefix", async (name) => {
  const client = await cluster().connect();
  if (name === "spread") await client.admin.ensureKeyspace(name, { shards: 2 });
  const store = name === "spread" ? client.keyspace(name) : client.ensemble(name);
  await Promise.all([store.put("invoices/1", 1), store.acquire("invoices/lock")]);
  expect(await quorate(`kv export ${name} --out`, path("all.jsonl"))).toMatchObject({ code: 0, err: "" });
  await store.counter("invoices/number").add(4711);
  const errs: Record<string, string> = {};
  for (const rest of ["", " invoices/", " orders/", " --json"])
    errs[rest] = (await quorate(`kv export ${name}${rest} --out`, path("all.jsonl"))).err;
  const warning = expect.stringContaining("lacks the counters");
  expect(errs).toEqual({ "": warning, " invoices/": warning, " orders/": "", " --json": "" });
  const report = async (prefix: string) =>
    JSON.parse((await quorate(`kv export ${name} ${prefix} --json --out`, path("all.jsonl"))).out);
  expect(await report("invoices/")).toEqual({ exported: 1, warnings: [warning] });
  expect(await report("orders/")).toEqual({ exported: 0 });
});

it.each(['{"header":{"cluster_id":1}}', '{"header":{"cluster_id":1,"kvs":[{"key":"YQ=="}]}}', '{"kvs":[]}', "{}"])(
  "an import of %s from etcd says that it has found nothing",
  async (text) => {
    const args = ["kv import demo --format etcd", save("etcd.json", text)] as const;
    expect(await quorate(...args)).toMatchObject({ code: 0, err: expect.stringContaining('no entry in "kvs"') });
    const { out, ...rest } = await quorate(...args, "--json");
    expect(rest).toEqual({ code: 0, err: "" });
    expect(JSON.parse(out).warnings).toEqual([expect.stringContaining('no entry in "kvs"')]);
  },
);
