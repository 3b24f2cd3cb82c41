/** `quorate counter` and `--keep-ttl` (docs/reference/CLI.md). */
import { expect, it } from "vitest";
import { useCommandLine } from "../in-process.ts";

const { cluster, quorate } = useCommandLine("demo");
const out = async (line: string): Promise<string> => (await quorate(line)).out;

it("adds to a counter, which expires or is deleted", async () => {
  expect(await out("counter add demo visits --by -5 --once a --ttl 1h")).toBe("-5\n");
  expect(await quorate("counter add demo visits --once a")).toMatchObject({ code: 2, out: "" });
  expect(await out("counter add demo visits --json")).toBe('{"count":-4}\n');
  expect(await out("cluster status")).toContain("COUNTERS");
  await cluster().advance(7_200_000);
  const lines = ["add", "delete", "get"].map((verb) => `counter ${verb} demo visits`);
  for (const [at, line] of lines.entries()) expect(await out(line)).toBe(["1\n", "deleted\n", "0\n"][at]);
});

it("kv put keeps an expiry", async () => {
  await quorate("kv put demo hold a --ttl 1h");
  expect(await out("kv put demo hold b --keep-ttl")).toMatch(/value +b\n.*\nexpires in +3\d{6} ms/);
});
