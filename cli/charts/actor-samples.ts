/**
 * The file of `quorate actors check --samples`. Each line describes a sample for people, and has its record in the
 * stored form behind a tab.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { type CheckedCode, checkActor, type Verdict } from "#actors/calls/check";
import { type ActorRecord, statePaths, stateText } from "#actors/storage/actor-record";
import { nameOf } from "#actors/storage/drops";
import { recordOf } from "#actors/storage/records";
import { salvage } from "#actors/storage/values";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { hasOnlyFields } from "#services/rpc/arguments";
import { showText, showValue } from "#services/rpc/values/value-text";
import { decodeValue, encodeValue } from "#services/rpc/values/values";
import { plannedRecords } from "./planned-actors.ts";
import { checkOrigin, type Sample, sampleAddress } from "./sample-origins.ts";

/** The records by their descriptions. */
export type Samples = Map<string, Sample>;

/** @throws UsageError if the file does not exist; QuorateError CORRUPT for a line that is no sample. */
export function readSamples(file: string, mayBeNew: boolean): Samples {
  const samples: Samples = new Map();
  if (existsSync(file) && !statSync(file).isFile()) throw new UsageError(`${showValue(file)} is no file`);
  for (const [at, line] of (existsSync(file) ? readFileSync(file, "utf8") : "").split(/\r?\n/).entries()) {
    if (line.trim() === "") continue;
    const [key = "", text = ""] = line.split("\t");
    try {
      samples.set(key, recordOf({ key, version: "", value: decodeValue(Buffer.from(text, "base64"), key) })!);
    } catch (cause) {
      throw new QuorateError("CORRUPT", `line ${at + 1} of ${showValue(file)} is no sample of an actor`, { cause });
    }
  }
  if (samples.size === 0 && !mayBeNew)
    throw new UsageError(`${showValue(file)} has no samples: write them with --update`);
  return samples;
}

export function writeSamples(file: string, samples: Samples): void {
  const lineOf = ([name, record]: [string, ActorRecord]): string =>
    `${name}\t${Buffer.from(encodeValue(record, Infinity)).toString("base64")}\n`;
  writeFileSync(file, Array.from(samples, lineOf).join(""));
}

export function* checkSamples(samples: Samples, code: CheckedCode): Generator<Verdict> {
  for (const [id, sample] of samples) {
    // The check adapts the record that it gets.
    const record = copyOf(sample);
    const verdict = checkActor(code, { address: sampleAddress(record), record }, record.at, false);
    const { problem, doubts = [] } = verdict.problem === undefined ? checkOrigin(copyOf(sample), code) : verdict;
    yield { id, doubts: [...(verdict.doubts ?? []), ...doubts], ...(problem !== undefined && { problem }) };
  }
}

/** Adds the samples that are missing. It removes none, because the actors of all earlier releases can still be stored. */
export async function addSamples(samples: Samples, target: string, code: CheckedCode): Promise<void> {
  for await (const record of plannedRecords(target, code)) {
    const name = describe(record);
    // An input that the generator has guessed can have parts that no store takes.
    const storable = [record, { ...record, origin: undefined }].find((one) => salvage(one, Infinity) === one);
    const known = samples.get(name);
    if (storable !== undefined && known === undefined) samples.set(name, copyOf(storable));
    // A sample of release 0.10 lacks its input.
    else if (storable?.origin !== undefined && known?.origin === undefined) samples.set(name, copyOf(storable));
  }
  if (samples.size === 0) throw new QuorateError("CONFIG", `no planned test of ${showValue(target)} starts an actor`);
}

function copyOf(sample: Sample): Sample {
  return decodeValue(encodeValue(sample, Infinity), "") as Sample;
}

/** Names all that decides whether a later machine can continue the record. */
function describe(record: ActorRecord): string {
  const { version, src, value, jobs, children, remembered, context } = record;
  const parts = [
    `version ${version}`,
    ...(src.length > 0 ? [`child ${src.join(" > ")}`] : []),
    `state ${stateText(value)}`,
    ...jobs.map((job) => `${job.kind} ${nameOf(job, record)}`),
    ...children.flatMap((child) => (child.isMachine && child.state === "running" ? `machine ${child.src}` : [])),
    ...remembered.map(([, states]) => `history ${states.join(" ")}`),
    `fields ${statePaths(outlineOf(context)).sort().join(" ")}`,
  ];
  return showText([...new Set(parts)].join("; "));
}

function outlineOf(value: unknown): Parameters<typeof statePaths>[0] {
  const fields = hasOnlyFields(value) && !("$quorate" in value) ? Object.entries(value) : [];
  return Object.fromEntries(fields.map(([name, inner]) => [name, outlineOf(inner)]));
}
