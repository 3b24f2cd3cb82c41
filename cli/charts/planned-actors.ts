/** Makes the planned tests of a machine and of its children as a worker would, and yields the records on their way. */
import type { AnyStateMachine } from "xstate";
import { type CheckedCode, openDetached } from "#actors/calls/check";
import { isJobFailure } from "#actors/errors";
import { childLogicOf, fingerprintsOf, isMachine } from "#actors/step/logic";
import type { Step } from "#actors/step/step";
import { type Fingerprints, newRecord, removeJob } from "#actors/storage/actor-record";
import { pack } from "#actors/storage/values";
import { epochMs } from "#coverage/engine/freeze";
import type { PlanStep, PlanTest } from "#coverage/plan/plan";
import { planWithSearch } from "#coverage/check/plan-tests";
import { shapeOf, withChildren } from "#coverage/project/child-models";
import { type LoadedModel, loadModel, loadModels } from "#coverage/project/load";
import { searchModel } from "#coverage/project/search";
import { originOf, type Sample, sampleAddress, sampleLife } from "./sample-origins.ts";

/** A machine of a family, with the names that lead to it. */
interface Member {
  readonly machine: AnyStateMachine;
  readonly src: readonly string[];
  readonly fingerprints: Fingerprints;
}

/** Each record is valid only until the next one is read. */
export async function* plannedRecords(target: string, code: CheckedCode): AsyncGenerator<Sample> {
  const members = [...membersOf({ machine: code.machine, src: [], fingerprints: [] }, [])];
  const options = { cwd: process.cwd(), willRun: true };
  const root = await loadModel(target, options);
  // In a whole file, a model replaces its machine, as for `quorate coverage`.
  const written = (await loadModels(target.slice(0, target.lastIndexOf("#")), options)).filter(
    ({ from, model }) => from.isModel && members.some(({ machine }) => shapeOf(machine) === shapeOf(model.machine)),
  );
  const ownOf = (loaded: LoadedModel): LoadedModel | undefined =>
    written.find(({ model }) => shapeOf(model.machine) === shapeOf(loaded.model.machine));
  const models = withChildren([root]).map((loaded) => (loaded.from.isModel ? loaded : (ownOf(loaded) ?? loaded)));
  for (const loaded of models) {
    const tests = testsOf(loaded);
    // The generator has loaded its own copy of each machine.
    for (const member of members.filter(({ machine }) => shapeOf(machine) === shapeOf(loaded.model.machine)))
      for (const test of tests) yield* recordsOf(test, member, code);
  }
}

function* membersOf(member: Member, above: readonly AnyStateMachine[]): Generator<Member> {
  const { machine, src, fingerprints } = member;
  if (above.includes(machine)) return;
  yield member;
  for (const [name, logic] of childLogicOf(machine)) {
    const path = { src: [...src, name], fingerprints: [...fingerprints, fingerprintsOf(machine).get(name) ?? null] };
    if (isMachine(logic)) yield* membersOf({ machine: logic, ...path }, [...above, machine]);
  }
}

function testsOf(loaded: LoadedModel): readonly PlanTest[] {
  const { model, routes } = loaded.from.isModel ? { model: loaded.model, routes: [] } : searchModel(loaded);
  return planWithSearch(model, { routes }).tests;
}

function* recordsOf({ input, steps }: PlanTest, { src, fingerprints }: Member, code: CheckedCode): Generator<Sample> {
  const record: Sample = { ...newRecord(sampleLife, "sample", src), fingerprints };
  let now = epochMs;
  const open = (): Step => openDetached(code, sampleAddress(record), record, now);
  const advance = (until: number): void => {
    for (const job of record.jobs.toSorted((a, b) => a.due - b.due)) {
      if (job.kind !== "timer" || job.to !== undefined || job.due > until || !record.jobs.includes(job)) continue;
      now = Math.max(now, job.due);
      removeJob(record, job);
      open().receive(job, job.event, now);
    }
    now = until;
  };
  const take = (step: PlanStep): unknown => {
    if (step.kind === "send") return open().apply(step.event, now);
    if (step.kind === "advance") return advance(now + step.ms);
    const { outcome } = step;
    const child = record.children.find(({ key }) => key === step.child);
    if (child === undefined || "snapshot" in outcome) return undefined;
    record.jobs = record.jobs.filter((job) => job.kind !== "promise" || job.child !== child.seq);
    return "done" in outcome
      ? open().endChild(child.seq, { status: "done", value: pack(outcome.done) }, now)
      : open().endChild(child.seq, { status: "error", value: pack(outcome.error) }, now);
  };
  try {
    record.origin = originOf(record, input, code);
    yield open().begin(input, now).record;
    for (const step of steps) {
      if (record.status !== "active") return;
      // A worker has run the actions and delivered the messages by now.
      record.jobs = record.jobs.filter(({ kind }) => kind === "timer" || kind === "promise");
      take(step);
      yield record;
    }
  } catch (error) {
    // A step that fails stores nothing, so the test leads to no further record.
    if (!isJobFailure(error)) throw error;
  }
}
