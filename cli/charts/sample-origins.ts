/**
 * Finds the fields that a machine's first context has gained, at any depth and from any helper, by starting a sample
 * again with its own input. Here a call of `context` does no harm, and the clock and chance are fixed.
 */
import { type CheckedCode, openDetached, type Verdict } from "#actors/calls/check";
import { isJobFailure, mismatch } from "#actors/errors";
import { describeLack } from "#actors/step/context-fields";
import { type ActorRecord, newRecord, type Packed } from "#actors/storage/actor-record";
import type { Address } from "#actors/storage/keys";
import { pack, salvage } from "#actors/storage/values";
import { epochMs, freeze } from "#coverage/engine/freeze";
import { hasOnlyFields } from "#services/rpc/arguments";
import { showValue } from "#services/rpc/values/value-text";
import { decodeValue, encodeValue } from "#services/rpc/values/values";

/** In the path of a field, null stands for the members of an array, a `Set` or a `Map`. */
type Path = readonly (string | null)[];

interface Origin {
  readonly input: Packed;
  /** The fields of the first context. */
  readonly fields: readonly Path[];
}

/** A record, with what has started it. */
export type Sample = ActorRecord & { origin?: Origin | undefined };

export const sampleLife = "life";

export function sampleAddress({ src }: ActorRecord): Address {
  return src.length === 0 ? "sample" : `sample/${sampleLife}.${src.map(() => 1).join("/")}`;
}

/**
 * Returns undefined if the input or the context cannot be stored.
 * @throws QuorateError like the first step.
 */
export function originOf(
  { src, fingerprints = [] }: ActorRecord,
  input: unknown,
  code: CheckedCode,
): Origin | undefined {
  const given = [pack(input)];
  if (salvage(given, Infinity) !== given) return undefined;
  // The machine may change its input in place.
  const copy = (): Packed => (decodeValue(encodeValue(given, Infinity), "") as Packed[])[0];
  const record = { ...newRecord(sampleLife, "sample", src), fingerprints };
  const step = openDetached(code, sampleAddress(record), record, epochMs);
  freeze(0, 0, () => step.begin(step.refs.unpack(copy()), epochMs));
  if (salvage(record, Infinity) !== record) return undefined;
  const fields = new Map(pathsIn(record.context).map((path) => [JSON.stringify(path), path]));
  return { input: copy(), fields: [...fields.values()] };
}

/** Judges a sample that fits the machine otherwise. It adapts the sample. */
export function checkOrigin(sample: Sample, code: CheckedCode): Omit<Verdict, "id"> {
  const { origin, status } = sample;
  if (status !== "active") return {};
  if (origin === undefined) return { doubts: ["have no input, so not all new fields are found: run --update"] };
  const address = sampleAddress(sample);
  const context = pack(openDetached(code, address, sample, sample.at).snapshot.context);
  const known = new Set(origin.fields.map((path) => JSON.stringify(path)));
  let fields: readonly Path[];
  try {
    fields = originOf(sample, origin.input, code)?.fields ?? [];
  } catch (error) {
    if (!isJobFailure(error)) throw error;
    return { doubts: ["have an input that the machine refuses now, so not all new fields are found"] };
  }
  const lacking = fields.filter((path) => !known.has(JSON.stringify(path)) && lacks(context ?? {}, path));
  const inMembers = lacking.find((path) => path.includes(null))?.map((name) => name ?? "*");
  if (lacking.length === 0) return {};
  const why =
    inMembers === undefined
      ? describeLack(lacking.map((path) => ({ path: path as string[] })))
      : `its context lacks the new field ${showValue(inMembers.join("."))}`;
  return { problem: mismatch(address, sample, `${why} (raise version, and supply it in a migration)`).message };
}

function membersOf(value: unknown): unknown[] | undefined {
  const isCollection = /^\[object (Array|Map|Set)]$/.test(Object.prototype.toString.call(value));
  return isCollection ? [...(value as unknown[]).values()] : undefined;
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> | undefined {
  return hasOnlyFields(value) && !("$quorate" in value) ? (value as Record<string, unknown>) : undefined;
}

/** A field that starts as undefined is not missed. */
function pathsIn(value: unknown): Path[] {
  const inMembers = membersOf(value)?.flatMap(pathsIn);
  if (inMembers !== undefined) return inMembers.map((path) => [null, ...path]);
  return Object.entries(fieldsOf(value) ?? {}).flatMap(([name, inner]) =>
    inner === undefined ? [] : [[name], ...pathsIn(inner).map((path) => [name, ...path])],
  );
}

/** A field below null does not count as lacking, and that of a member only if no member has it. */
function lacks(value: unknown, [name, ...rest]: Path): boolean {
  if (name === undefined) return false;
  if (name === null) {
    const members = (membersOf(value) ?? []).filter((member) => typeof member === "object" && member !== null);
    return members.length > 0 && members.every((member) => lacks(member, rest));
  }
  const fields = fieldsOf(value);
  return fields !== undefined && (!Object.hasOwn(fields, name) || lacks(fields[name], rest));
}
