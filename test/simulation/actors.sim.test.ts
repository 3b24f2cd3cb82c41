/** The workload `actors` catches a planted bug in each of the five rules of docs/reference/ACTOR_RULES.md, and in dates, rates, drops and the index. */
import { expect, it, vi } from "vitest";
import * as children from "#actors/step/adapt-children";
import * as dates from "#actors/step/at";
import { DropList } from "#actors/storage/drop-list";
import * as drops from "#actors/storage/drops";
import * as endings from "#actors/storage/endings";
import * as keys from "#actors/storage/keys";
import { RateWindow } from "#actors/worker/rate";
import { Step } from "#actors/step/step";
import * as terms from "#actors/step/terms";
import { activeNodes } from "#common/xstate-internals";
import { runAlone } from "./alone.ts";

const { adaptChildren } = children;
const { save } = Step.prototype;

/** Each plant has the first seed of its search, and the kind of violation that it must cause. */
const plants: [string, number, RegExp, () => unknown][] = [
  [
    "1: a drop is not recorded",
    5,
    /^(vanished|ledger):/,
    () => vi.spyOn(drops, "takeDrops").mockReturnValue({ drops: [], entries: [] }),
  ],
  [
    "2: a pending promise goes to the logic that has its id",
    4,
    /^input:/,
    () =>
      vi.spyOn(children, "adaptChildren").mockImplementation((restoring, snapshot, ...rest) => {
        for (const { id, src } of activeNodes(snapshot).flatMap((node) => node.invoke))
          for (const child of restoring.record.children) if (child.key === id) child.src = src as string;
        adaptChildren(restoring, snapshot, ...rest);
      }),
  ],
  [
    "3: the effects of an actor share an id",
    1,
    /^id:/,
    () => vi.spyOn(keys, "effectId").mockImplementation((_, life) => life),
  ],
  [
    "4: an actor that ends in an error has no alert",
    34,
    /^silence:/,
    () =>
      vi.spyOn(Step.prototype, "save").mockImplementation(function (this: Step) {
        delete save.call(this).record.alert;
        return this;
      }),
  ],
  [
    "5: a child is not told to stop",
    1,
    /^family:/,
    () => {
      const { stopChild } = endings;
      vi.spyOn(endings, "stopChild").mockImplementation((record, address, child, at) => {
        if (child.isMachine) child.state = "stopping";
        else stopChild(record, address, child, at);
      });
    },
  ],
  [
    "of dates: a date counts from the clock of another process",
    1,
    /^date:/,
    () => {
      const { delayUntil } = dates;
      vi.spyOn(dates, "delayUntil").mockImplementation(
        (time, clock) => (args) =>
          delayUntil(time, { wall: () => clock.wall() + 500 })({ ...(args as object), system: undefined }),
      );
    },
  ],
  [
    "of rates: a turn counts from its grant, however late it begins",
    1,
    /^rate:/,
    () => {
      const { reserve } = RateWindow.prototype;
      vi.spyOn(RateWindow.prototype, "reserve").mockImplementation(async function (this: RateWindow, ...args) {
        const grant = await reserve.apply(this, args);
        return typeof grant === "number"
          ? grant
          : Object.defineProperty(grant, "lastBegunAt", { get: () => grant.from, set: () => {} });
      });
    },
  ],
  [
    "of the index: the last step keeps the terms of the one before",
    1,
    /^index:/,
    () => {
      const { updateTerms } = terms;
      vi.spyOn(terms, "updateTerms").mockImplementation((code, address, record, snapshot) => {
        if (snapshot.status === "active") updateTerms(code, address, record, snapshot);
      });
    },
  ],
  [
    "of drops: an ignored event is only in the history",
    1,
    /^drop:/,
    () => {
      const { add } = DropList.prototype;
      vi.spyOn(DropList.prototype, "add").mockImplementation(function (this: DropList, commit, addition, call) {
        return add.call(
          this,
          commit,
          { ...addition, drops: addition.drops.filter(({ list }) => list !== "ignored") },
          call,
        );
      });
    },
  ],
];

async function violationsOf(seed: number): Promise<string[]> {
  return (await runAlone("actors", { seed, minutes: 0.1 })).violations.map(({ what }) => what);
}

it.each(plants)("rule %s", async (_, from, kind, plant) => {
  plant();
  let seed = from;
  while (seed < from + 200 && !(await violationsOf(seed)).some((what) => kind.test(what))) seed += 1;
  vi.restoreAllMocks();
  expect(seed).toBeLessThan(from + 200);
  expect(await violationsOf(seed)).toEqual([]);
});

it("a worker whose session cannot open during a blackout tries again", async () => {
  const workloads = ["keys", "locks", "actors", "handoff"] as const;
  expect((await runAlone("actors", { seed: 68, minutes: 0.05, workloads })).violations).toEqual([]);
});
