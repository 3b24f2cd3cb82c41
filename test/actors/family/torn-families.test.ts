/** Which records of a parent and its child contradict each other. */
import { beforeAll, expect, it } from "vitest";
import { findTear, reportTornFamilies } from "#actors/family/torn-families";
import type { ActorRecord } from "#actors/storage/actor-record";
import type { ActorStore } from "#actors/storage/records";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { childOf, kindIn, message, recordWith } from "../made-records.ts";

const cluster = useTestCluster("actors");
let store: ActorStore;
beforeAll(async () => void (store = await storeOf(cluster(), "actors")));

const kid = "a/L.1";
const open = (): never => expect.unreachable("an actor without a history has no step to repeat");
const sending = (to: string, type: string) => ({ jobs: recordWith([message(1, "other"), message(1, to, type)]).jobs });
const parentWith = (rest = {}) => recordWith([], { seq: 5, children: [childOf(1, { heard: 3 })], ...rest });

it.each<[string, Partial<ActorRecord> | null, Partial<ActorRecord> | null, string]>([
  ["both agree", {}, {}, ""],
  ["the child is missing", sending(kid, "event"), null, "is missing"],
  ["only another child is starting", sending("a/L.2", "start"), null, "is missing"],
  ["the child is starting", sending(kid, "start"), null, ""],
  ["the parent is done", { status: "done" }, null, ""],
  [
    "no child runs in another shard",
    { children: [childOf(1, { isColocated: true }), childOf(2, { isMachine: false }), childOf(3, { state: "ended" })] },
    null,
    "",
  ],
  ["the parent has heard more than was sent", {}, { seq: 2 }, "an earlier time"],
  [
    "the child has heard more than was sent",
    {},
    {
      heard: [
        ["other", 1],
        ["a", 6],
      ],
    },
    "a later time",
  ],
  ["the child's end is lost", {}, { status: "done" }, "a later time"],
  ["the child's end is on its way", {}, { status: "done", ...sending("a", "end") }, ""],
  ["the parent is missing", null, {}, "does not know"],
  ["the parent has forgotten a running child", { children: [] }, {}, "does not know"],
  ["the parent has forgotten a finished child", { children: [] }, { status: "done" }, ""],
  ["the parent's stop is on its way", { children: [], ...sending(kid, "stop") }, {}, ""],
])("judges a family in which %s, and reports a tear once", async (_, parent, child, why) => {
  const { records, save } = kindIn(store);
  await save({
    ...(parent && { a: parentWith(parent) }),
    ...(child && { [kid]: recordWith([], { src: ["kid"], seq: 3, heard: [["a", 5]], ...child }) }),
  });
  const reports: string[] = [];
  for (let search = 0; search < 2; search += 1) {
    await reportTornFamilies(
      { open, report: (error) => reports.push(String(error)) },
      records,
      new AbortController().signal,
    );
    expect(reports).toEqual(why === "" ? [] : [expect.stringContaining(why)]);
  }
});

it.each([{ rev: 0 }, { rev: 1, life: "former" }])(
  "takes no contradiction for a tear if the actor has changed since %j",
  async (rest) => {
    const { records, save } = kindIn(store);
    await save({ a: parentWith() });
    expect(await findTear(records, open, { address: "a", record: parentWith(rest) })).toBeUndefined();
  },
);
