/** Reads one actor, or the drops of a kind, for the page, with the user's data apart from the rest. */
import type { Call } from "#actors/storage/call";
import { diagnosisLines } from "#actors/storage/diagnosis";
import { nameOf } from "#actors/storage/drops";
import { type Address, idOf, latestTime } from "#actors/storage/keys";
import { existing } from "#actors/storage/operations";
import { familyHistory, summaryOf } from "#actors/calls/overview";
import {
  type ActorRecord,
  type HistoryRecord,
  type Job,
  numberOf,
  statePaths,
  stateText,
} from "#actors/storage/actor-record";
import type { Listed, Records } from "#actors/storage/records";
import { plain } from "#actors/storage/values";
import { valueJson } from "#services/rpc/values/value-text";
import type {
  ActorView,
  DropsView,
  DropView,
  JobView,
  MemberView,
  StepView,
  ValueIndex,
} from "#visualizer/cluster/actor-views";
import { shorten } from "#visualizer/chart/text";

const maxChildren = 100;
const maxDrops = 100;
const maxContextLength = 20_000;
const maxValueLength = 2000;

/** Moves a value of the user into `ActorView.value`. */
type Keep = (value: unknown, maxLength?: number) => ValueIndex;

/** Returns the actor, and then its descendants. @throws QuorateError NO_SUCH_ACTOR */
export async function familyAt(records: Records, address: Address, call: Call): Promise<[Listed, ...Listed[]]> {
  const record = existing(records, address, await records.read(address, call));
  const family: [Listed, ...Listed[]] = [{ address, record }];
  for await (const child of records.descendants(address, record)) family.push(child);
  return family;
}

export const isFailing = ({ record }: Listed): boolean => summaryOf("", record).failing > 0;

/** @param member the address of the descendant whose history is wanted. Any other value selects the actor's own. */
export async function actorView(records: Records, address: Address, member: unknown, call: Call): Promise<ActorView> {
  const [root, ...children] = await familyAt(records, address, call);
  const chosen = children.find((child) => child.address === member);
  const history = await (chosen === undefined
    ? familyHistory(records, address, root.record)
    : records.history(chosen.address, chosen.record));
  const texts: string[] = [];
  const keep: Keep = (value, maxLength = maxValueLength) => texts.push(shorten(textOf(value), maxLength)) - 1;
  const listed = children.sort((a, b) => Number(isFailing(b)) - Number(isFailing(a))).slice(0, maxChildren);
  return {
    family: [root, ...listed].map((one) => memberView(one, keep, one === (chosen ?? root))),
    more: children.length - listed.length,
    steps: history.map((entry) => stepView(entry, keep)),
    value: texts,
  };
}

export async function dropsView(records: Records): Promise<DropsView> {
  const texts: string[] = [];
  const keep: Keep = (value) => texts.push(shorten(textOf(value), maxValueLength)) - 1;
  const drops: DropView[] = [];
  for await (const drop of records.drops.all()) {
    if (drops.length === maxDrops) return { drops, isCut: true, value: texts };
    const { id, actor, at, kind, name, count = 1, effect = drop.effectPrefix, reason, value } = drop;
    drops.push({
      id,
      actor,
      atMs: at.getTime(),
      kind,
      name,
      count,
      reason: keep(reason),
      ...(effect !== undefined && { effect }),
      ...(value !== undefined && { payload: keep(value) }),
    });
  }
  return { drops, isCut: false, value: texts };
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(JSON.parse(valueJson(value ?? null)), null, 2);
}

function memberView({ address, record }: Listed, keep: Keep, isChosen: boolean): MemberView {
  const { src, status, value, context, result, alert, dropped = 0 } = record;
  const { message } = Object(plain(result)) as { readonly message?: unknown };
  return {
    address,
    id: src.length === 0 ? idOf(address) : record.id,
    src,
    status,
    state: stateText(value),
    paths: statePaths(value),
    dropped,
    jobs: record.jobs.map((job) => jobView(job, record, keep)),
    context: keep(isChosen ? plain(context) : "", maxContextLength),
    ...(result !== undefined && {
      result: keep(status === "error" && typeof message === "string" ? message : plain(result)),
    }),
    ...(alert !== undefined && { alert: keep(alert) }),
  };
}

function jobView(job: Job, record: ActorRecord, keep: Keep): JobView {
  const diagnosis = diagnosisLines(job.failure ?? {}).join("\n");
  const nextMs = job.failure?.retryAt ?? job.due;
  return {
    number: numberOf(job),
    kind: job.kind,
    name: nameOf(job, record),
    attempts: job.attempts ?? job.failure?.count ?? 0,
    phase: job.running === undefined ? "waiting" : job.isHung === true ? "hung" : "running",
    nextMs: nextMs === latestTime ? null : nextMs,
    ...(job.failure !== undefined && { error: keep(job.failure.message) }),
    ...(diagnosis !== "" && { diagnosis: keep(diagnosis, maxContextLength) }),
  };
}

function stepView({ step, at, event, value, isDrop }: HistoryRecord, keep: Keep): StepView {
  const { type, ...payload } = plain(event) as Record<string, unknown>;
  return {
    step,
    atMs: at,
    event: String(isDrop ? payload["name"] : type),
    state: stateText(value),
    paths: statePaths(value),
    ...(Object.keys(payload).length > 0 && { payload: keep(payload) }),
    ...(isDrop && { dropReason: keep(payload["reason"]) }),
  };
}
