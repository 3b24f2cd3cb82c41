/** The commands that encode long JSON in advance store and print the value, not its bytes (docs/reference/CLI.md). */
import { expect, it } from "vitest";
import { maxPieceLength } from "#services/transfer/long-json";
import { useCommandLine } from "./in-process.ts";

const { quorate, save } = useCommandLine("demo");
const value = [{}, "x".repeat(maxPieceLength)];

it("kv put, kv commit and kv import agree on a long value", async () => {
  const put = await quorate("kv put demo a --json --file", save("a", JSON.stringify(value)));
  expect(JSON.parse(put.out)).toMatchObject({ value });
  const commit = { checks: [{ key: "b", version: null }], writes: [{ key: "b", value }] };
  expect((await quorate("kv commit demo", save("b", JSON.stringify(commit)))).err).toBe("");
  const { out } = await quorate("kv import demo", save("c", JSON.stringify({ a: value, b: value, c: value })));
  expect(out).toBe("3 entries: 1 created, 0 replaced, 0 skipped, 2 unchanged\n");
  expect(JSON.parse((await quorate("kv get demo c --raw")).out)).toEqual(value);
});
