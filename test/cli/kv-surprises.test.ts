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

it("after a failure, stderr has only the error, which a script may parse", async () => {
  await quorate("kv put shop taken 1");
  const { err } = await quorate("kv create shop taken 2 --json");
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
