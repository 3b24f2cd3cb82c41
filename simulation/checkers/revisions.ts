/** Compares the histories that clients have read with the writes that they have made (H1 to H3 of docs/reference/GUARANTEES.md). */
import type { Revision } from "#services/types/public-types";
import { rankOf } from "./history.ts";

export interface RecordedChange {
  readonly key: string;
  readonly type: "put" | "delete" | "purge";
  readonly user: string;
  /** The value of a put, which is unique within a run. */
  readonly value?: string | undefined;
  readonly expires?: boolean;
  readonly invokedAt: number;
  /** It is Infinity until the change is acknowledged. */
  acknowledgedAt: number;
  /** The version of an acknowledged put. */
  version?: string | undefined;
  isRefused?: true;
}

export interface ReadHistory {
  readonly key: string;
  readonly revisions: readonly Revision<string>[];
  readonly invokedAt: number;
  /** The version that a get has found both before and after the read, if there was one. */
  readonly version: string | undefined;
}

/** @returns what is wrong with the history, or "". */
export function faultOfHistory(read: ReadHistory, all: readonly RecordedChange[], kept: number): string {
  const { revisions, version } = read;
  const changes = all.filter(({ key, isRefused }) => key === read.key && !isRefused);
  const last = revisions.at(-1);
  if (revisions.length > kept) return "it is too long";
  if (version !== undefined && (last?.type !== "put" || last.version !== version)) return `get finds ${version}`;
  const faults = revisions.map((revision, at) => faultOfRevision(revision, revisions[at - 1], changes));
  return faults.find((fault) => fault !== "") ?? lackOf(read, changes, kept);
}

function faultOfRevision(
  revision: Revision<string>,
  before: Revision<string> | undefined,
  changes: readonly RecordedChange[],
): string {
  const { type, user, atMs } = revision;
  const putOf = (value: string): RecordedChange | undefined => changes.find((one) => one.value === value);
  if (type === "purge" && before !== undefined) return "a purge has left a revision";
  if (type !== "put" && before !== undefined && before.type !== "put") return `${type} follows ${before.type}`;
  if (type === "expire")
    return before?.type === "put" && putOf(before.value)?.expires !== true ? `${before.value} cannot expire` : "";
  if (atMs === undefined) return `a ${type} has no time`;
  if (revision.type !== "put")
    return changes.some((one) => one.type === type && one.user === user) ? "" : `${user} has made no ${type}`;
  const put = putOf(revision.value);
  const isSame = put !== undefined && put.user === user && (put.version ?? revision.version) === revision.version;
  return isSame ? "" : `${user} has not written ${revision.value} as ${revision.version}`;
}

/** Checks that the puts are in their order, that none is missing, and that none has outlasted a purge. */
function lackOf({ revisions, invokedAt }: ReadHistory, changes: readonly RecordedChange[], kept: number): string {
  const puts = revisions.flatMap((one) => (one.type === "put" ? one : []));
  const ranks = puts.map(({ version }) => rankOf(version));
  if (ranks.some((rank, at) => rank <= (ranks[at - 1] ?? 0))) return "its puts are out of order";
  const acknowledged = changes.filter(({ acknowledgedAt }) => acknowledgedAt < invokedAt);
  const isWhole = revisions.length < kept && revisions[0]?.type !== "purge";
  const isShown = ({ value }: RecordedChange): boolean => puts.some((one) => one.value === value);
  const isDue = ({ version }: RecordedChange): boolean =>
    version !== undefined && (isWhole || rankOf(version) > (ranks[0] ?? Infinity));
  const missing = acknowledged.find((one) => isDue(one) && !isShown(one));
  if (missing !== undefined) return `it lacks ${missing.value}`;
  const purgedAt = Math.max(...acknowledged.map((one) => (one.type === "purge" ? one.invokedAt : -Infinity)));
  const purged = acknowledged.find((one) => one.acknowledgedAt < purgedAt && isShown(one));
  return purged === undefined ? "" : `it has ${purged.value}, which was purged`;
}
