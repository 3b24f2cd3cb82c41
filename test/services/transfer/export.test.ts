/** The files of `kv export` (docs/reference/FORMATS.md). */
import { readFileSync } from "node:fs";
import files from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { exportEntries, type ExportFormat } from "#services/transfer/export";
import { recordingJob } from "../backup/jobs.ts";
import { replace, scratch, Steps } from "../backup/steps.ts";
import { streamOf } from "./sources.ts";

async function exported(values: readonly unknown[], format: ExportFormat): Promise<string> {
  const [file, { progress, stages }] = [join(scratch(), "out"), recordingJob()];
  const entries = streamOf(values.map((value, at) => ({ key: `k${at}`, value, version: "1.1" })));
  progress.begin("exporting");
  expect([await exportEntries(entries, file, format, progress), stages[0]?.[1]]).toEqual([
    values.length,
    values.length,
  ]);
  return readFileSync(file, "utf8");
}

it.each([
  ["jsonl", '{"key":"k0","value":"1"}\n{"key":"k1","value":1}\n'],
  ["json", '[\n{"key":"k0","value":"1"},\n{"key":"k1","value":1}\n]\n'],
  ["csv", "\ufeffkey,value,type,ttlMs\r\nk0,1,text,\r\nk1,1,json,\r\n"],
] as const)("%s keeps a string apart from a number", async (format, text) => {
  expect(await exported(["1", 1], format)).toBe(text);
});

it("writes 64 KiB at a time, and waits for each write", async () => {
  const steps = new Steps();
  replace(files, "open", (open) => async (path: string, flags: string) => {
    const handle = await open(path, flags);
    const appendFile = steps.of(
      (text: string) => `${text.length}`,
      handle.appendFile.bind(handle) as (text: string) => Promise<void>,
    );
    return Object.assign(handle, { appendFile, sync: steps.of("sync", handle.sync.bind(handle)) });
  });
  const text = await exported(["v".repeat(2 ** 16 - 24), "", ""], "jsonl");
  expect([steps.done, text.length]).toEqual([["65536", "48", "sync", "sync"], 65_584]);
});
