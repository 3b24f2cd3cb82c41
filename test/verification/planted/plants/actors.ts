/** A bug in each of the five rules of docs/reference/ACTOR_RULES.md, and in dates, rates, drops, deletions and the index. */
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

const run = alone("actors", { minutes: 0.1 });

function plant(rule: string, what: string, from: number, judge: RegExp, edits: Edit[]): Plant {
  return { name: `actors ${rule}`, what, edits, run, seeds: seedsFrom(from, 200), judge, control: true };
}

export const actors: readonly Plant[] = [
  plant("1", "a drop is not recorded", 5, /^\w+: (vanished|ledger):/, [
    ["actors/storage/drops.ts", "noted.delete(record);", "return none;"],
  ]),
  plant("2", "a pending promise goes to the logic that has its id", 4, /^\w+: input:/, [
    [
      "actors/step/adapt-children.ts",
      "const matching = new Matching(",
      `for (const { id, src } of activeNodes(snapshot).flatMap((node) => node.invoke))
        for (const child of record.children) if (child.key === id) child.src = src; $&`,
    ],
  ]),
  plant("3", "the effects of an actor share an id", 1, /^\w+: id:/, [
    ["actors/storage/keys.ts", '[...(path.length === 0 ? [life] : path), seq].join(".")', "life"],
  ]),
  plant("4", "an actor that ends in an error has no alert", 34, /^\w+: silence:/, [
    ["actors/step/step.ts", "this.record.alert = shortened(error.message);", ""],
  ]),
  plant("5", "a child is not told to stop", 1, /^\w+: family:/, [
    ["actors/storage/endings.ts", "if (child.isMachine) {", "$& return;"],
  ]),
  plant("dates", "a date counts from the clock of another process", 1, /^\w+: date:/, [
    ["actors/step/at.ts", "Object(args) as DelayArgs", "{ ...args, system: undefined }"],
    ["actors/step/at.ts", "?? clock.wall()", "$& + 500"],
  ]),
  plant("rates", "a turn counts from its grant, however late it begins", 1, /^\w+: rate:/, [
    ["actors/worker/rate.ts", "own.lastBegunAt", "own.from"],
  ]),
  plant("index", "the last step keeps the terms of the one before", 1, /^\w+: index:/, [
    ["actors/step/terms.ts", "const { index, version } = code;", 'if (snapshot.status !== "active") return; $&'],
  ]),
  plant("deletions", "a deletion does not list the pending actions", 5, /^\w+: deletion:/, [
    ["actors/storage/drops.ts", 'return job.kind !== "timer";', 'return job.kind === "event";'],
  ]),
  plant("drops", "an ignored event is only in the history", 1, /^\w+: drop:/, [
    ["actors/storage/drop-list.ts", "const valueBytes =", 'drops = drops.filter(({ list }) => list !== "ignored"); $&'],
  ]),
];
