/** A command that takes its ensemble from `--ensemble` names that form when it fails (docs/reference/CLI.md). */
import { expect, it } from "vitest";
import { useCommandLine } from "./in-process.ts";

const { quorate } = useCommandLine("flags");

it.concurrent.each([
  ["locks flags", 1, "locks --ensemble flags [NAME]"],
  ["locks nightly", 1, "locks --ensemble ENSEMBLE [NAME]"],
  ["locks flags nightly", 2, "locks --ensemble ENSEMBLE [NAME]"],
  ["lock flags nightly -- true", 1, "lock --ensemble flags NAME -- COMMAND..."],
  ["elect flags nightly -- true", 1, "elect --ensemble flags NAME -- COMMAND..."],
  ["actors list flags", 1, "actors list --ensemble flags [KIND]"],
  ["actors get flags order 7", 2, "actors get --ensemble ENSEMBLE KIND ID"],
  ["bench flags", 2, "bench --ensemble ENSEMBLE"],
])("quorate %s", async (words, code, form) => {
  expect(await quorate(words)).toMatchObject({ code, err: expect.stringContaining(`use quorate ${form}`) });
});
