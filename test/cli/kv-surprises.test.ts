/** What `quorate kv` says when it has done something else than its user may think. Source: docs/reference/CLI.md. */
import { expect, it } from "vitest";
import { useCommandLine } from "./in-process.ts";

const { quorate } = useCommandLine("shop");

it("delete warns exactly if there was no key, and keeps its output", async () => {
  await quorate("kv put shop flags/a 1");
  const deleted = { code: 0, out: "deleted\n" };
  for (const pattern of ["flags/*", "flags/"])
    expect(await quorate("kv del shop", pattern)).toEqual({
      ...deleted,
      err: expect.stringMatching(/no key.*--prefix/),
    });
  expect(await quorate("kv del shop flags/a")).toEqual({ ...deleted, err: "" });
  expect(await quorate("kv del shop flags/a")).toEqual({ ...deleted, err: 'warning: there was no key "flags/a"\n' });
});

it.each([
  ["1.10", "the number 1.1;"],
  ["1e3", "the number 1000;"],
  ["2.0", "the number 2;"],
  ["v --ttl 60000", "milliseconds"],
  ["v --ttl=60000", "milliseconds"],
])("put %s warns of %s", async (rest, words) => {
  expect(await quorate(`kv put shop k ${rest}`)).toMatchObject({ code: 0, err: expect.stringContaining(words) });
});

it.each(["1.1", "10", "1.10 --type text", "1.10 --type json", "[1.10]", "1.2.0", "v --ttl 60s"])(
  "put %s warns of nothing",
  async (rest) => {
    expect(await quorate(`kv put shop k ${rest}`)).toMatchObject({ code: 0, err: "" });
  },
);

it("after a failure, stderr has only the error, which a script may parse", async () => {
  await quorate("kv put shop taken 1");
  const { err } = await quorate("kv create shop taken 1.10 --ttl 60 --json");
  expect(JSON.parse(err)).toMatchObject({ error: { code: "PRECONDITION_FAILED" } });
});

it.each([
  ["kv get shop flags/ --prefix", 2, "quorate kv list ENSEMBLE PREFIX"],
  ["kv get --prefix shop flags/", 2, "quorate kv list ENSEMBLE PREFIX"],
  ["kv add shop k 1", 2, "kv create"],
  ["kv get shpo k", 1, "the command quorate cluster create-ensemble"],
  ["kv del shpo k", 1, "the command quorate cluster create-ensemble"],
])("%s names the command that helps", async (words, code, command) => {
  expect(await quorate(words)).toMatchObject({ code, err: expect.stringContaining(command) });
});
