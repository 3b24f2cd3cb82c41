/** What the inspector answers to the tabs "Keys" and "Locks". Source: docs/reference/INSPECTOR_PAGE.md. */
import { hostname } from "node:os";
import fc from "fast-check";
import { expect, it } from "vitest";
import { kvCommands } from "#cli/inspect/inspector-commands";
import { lockCommands } from "#cli/inspect/lock-command";
import type { ReadEntry } from "#visualizer/cluster/key-form";
import type { LockPage } from "#visualizer/cluster/lock-view";
import { allowed, runCommand } from "#visualizer/server/commands";
import { useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("shop");

async function open() {
  const client = await cluster().connect();
  const commands = allowed({ ...kvCommands(client), ...lockCommands(client) }, true);
  const run = async <T = ReadEntry>(name: string, args: object, values = true): Promise<T> => {
    const frame = { type: "command", id: 1, name, args: { ensemble: "shop", ...args } } as const;
    return JSON.parse(JSON.stringify(await runCommand(commands, frame, values, () => {}))) as T;
  };
  return { shop: client.ensemble("shop"), run };
}

it("shows a long integer as a number, and only with --show-values", async () => {
  const { run } = await open();
  const typed = '{"id":9007199254740993}';
  await run("kv.put", { key: "k", typed });
  expect(await run("kv.list", { prefix: "k" })).toMatchObject({ entries: [{ text: typed }] });
  const hidden = [await run("kv.get", { key: "k" }, false), await run("kv.list", { prefix: "" }, false)];
  expect(JSON.stringify(hidden)).not.toContain("9007199254740993");
});

it.each(["kv.put", "kv.update"])("%s keeps a lifetime, unless it names another", async (name) => {
  const { shop, run } = await open();
  const rewrite = async (key: string, lifetime: string): Promise<ReadEntry> => {
    const { version } = await run("kv.get", { key });
    await run(name, { key, typed: "v2", lifetime, ...(name === "kv.update" && { version }) });
    return run("kv.get", { key }, false);
  };
  await shop.put("lease", "v1", { ttlMs: 3_600_000 });
  expect((await rewrite("lease", "")).expiresInMs).toBeLessThanOrEqual(3_600_000);
  expect((await rewrite("lease", "2d")).expiresInMs).toBeGreaterThan(86_400_000);
  expect(await rewrite("lease", "forever")).not.toHaveProperty("expiresInMs");
  expect(await rewrite("lease", "")).not.toHaveProperty("expiresInMs");

  const session = await shop.session({ ttlMs: 3_600_000 });
  await shop.put("present", "v1", { session });
  expect((await rewrite("present", "")).isOfSession).toBe(true);
  expect((await rewrite("present", "forever")).isOfSession).toBe(false);
});

it("sets a lifetime with a create and a touch, and writes nothing for one without a unit", async () => {
  const { shop, run } = await open();
  await run("kv.create", { key: "code", typed: "1", lifetime: "1h" });
  expect(await run("kv.list", { prefix: "code" })).toMatchObject({ entries: [{ expiresInMs: expect.any(Number) }] });
  await run("kv.touch", { key: "code", lifetime: "2d" });
  for (const lifetime of ["60", "0s", "1M", "soon", "200000d", 5])
    await expect(run("kv.put", { key: "code", typed: "2", lifetime })).rejects.toHaveProperty(
      "code",
      "INVALID_ARGUMENT",
    );
  const { value, expiresInMs = 0 } = (await shop.get("code"))!;
  expect({ value, isLonger: expiresInMs > 86_400_000 }).toEqual({ value: 1, isLonger: true });
});

it("the text of a drawn value gives the same value when it is written back", async () => {
  const { shop, run } = await open();
  const text = fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("  pad  ", "1.10", "a\r\nb", "$date", "TRUE"));
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(text, fc.double(), fc.bigInt(), fc.constantFrom(null, true), fc.date({ noInvalidDate: true })),
      fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      fc.array(tie("value"), { maxLength: 3 }),
      fc.array(fc.tuple(text, tie("value")), { maxLength: 3 }).map((pairs) => new Map(pairs)),
      fc.array(fc.tuple(text, tie("value")), { maxLength: 3 }).map(Object.fromEntries),
    ),
  }));
  const long = Array.from({ length: 8000 }, (_, id) => ({ id, at: new Date(id) }));
  await fc.assert(
    fc.asyncProperty(value, async (drawn) => {
      await shop.put("drawn", drawn);
      const before = await shop.get("drawn");
      const { text: typed, isTagged, version } = await run("kv.get", { key: "drawn" });
      // A text field turns a carriage return into a line feed.
      expect(typed).not.toContain("\r");
      await run("kv.update", { key: "drawn", typed, isTagged, version });
      expect((await shop.get("drawn"))?.value).toStrictEqual(before?.value);
    }),
    { numRuns: 100, examples: [[long], [{ $date: "no date" }]] },
  );
});

it("lists each of 135 locks on one page, finds them by name, and names their holders and waiters", async () => {
  const { shop, run } = await open();
  const session = await shop.session({ ttlMs: 3_600_000 });
  const names = Array.from({ length: 135 }, (_, n) => `job-${1000 + n}`);
  await Promise.all(names.map((name) => shop.acquire(name, { session, mode: "shared" })));
  const listed: string[] = [];
  let after = "";
  do {
    const page: LockPage = await run("locks.list", { after });
    listed.push(...page.locks.map(({ name }) => name));
    after = page.next;
  } while (after !== "");
  expect(listed).toEqual(names);

  shop.acquire("job-1134", { session }).catch(() => undefined);
  const who = hostname().slice(0, 64);
  await expect
    .poll(() => run("locks.list", { term: "B-1134" }))
    .toMatchObject({
      locks: [{ kind: "shared lock", holders: [{ who, share: "shared" }], waiters: [{ who, share: "" }] }],
      next: "",
    });
});
