// @module-tag slow
/** Under `--json`, a script may parse both streams together (docs/reference/CLI.md). */
import { expect, it } from "vitest";
import { useCommandLine } from "./in-process.ts";

const { quorate } = useCommandLine("demo");

it.each(["kv delete demo absent"])("%s warns a person, and not a script", async (line) => {
  expect(await quorate(line)).toMatchObject({ code: 0, err: expect.stringMatching(/^warning: /) });
  expect(await quorate(line, "--json")).toMatchObject({ code: 0, err: "" });
  expect(await quorate(`--json ${line}`)).toMatchObject({ code: 0, err: "" });
});
