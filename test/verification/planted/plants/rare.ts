/** Bugs that need a rare event, a drill or a checker of their own. The seeds of `quorate simulate` find them. */
import type { SeedFlags } from "#api/simulation-seed";
import type { FaultKind } from "#simulation/faults";
import { type Edit, type Plant, seedsFrom } from "../plant.ts";

/** plants.ts makes a run of the flags, because the command of the mutants loads this file without the product. */
type Flagged = Omit<Plant, "run"> & { readonly flags: SeedFlags };

const planner = "protocol/cluster/planner.ts";
const writer = "services/storage/writer.ts";
const actors = { workloads: ["actors"] } as const;
const gateway = { workloads: ["gateway"] } as const;
const placement = (fault: FaultKind): Partial<SeedFlags> => ({ workloads: ["placement"], nemesis: [fault] });

function searching(minutes: number, seeds: number[]) {
  return (name: string, what: string, flags: Partial<SeedFlags>, judge: RegExp, edits: [Edit]): Flagged => {
    return { name, what, edits, flags: { nodes: [3], minutes: [minutes], ...flags }, seeds, judge, isFirst: true };
  };
}

const long = searching(0.1, seedsFrom(1, 60));
const short = searching(0.05, seedsFrom(1, 30));

/** `npm run test:mutants -- --listed` takes these as mutants, so their edits use neither `$&` nor `ran`. */
export const rare: readonly Flagged[] = [
  long("repeatedMessage", "an actor takes the last message again", actors, /^actors: messages/, [
    [
      "actors/family/messages.ts",
      "isDuplicate(record, from, job)",
      "isDuplicate(record, from, job) && job.seq !== heard",
    ],
  ]),
  long("lostCommit", "a lost commit counts as applied", { ...actors, nemesis: ["lostCommits"] }, /^actors/, [
    ["actors/storage/records.ts", "own[1] === commit", "true"],
  ]),
  long("ignoredGuard", "the gateway drops the guard of a commit", gateway, /^locks: guard/, [
    ["gateway/calls.ts", "commit(await guardedOptions(request, context))", "commit(timeoutOf(request))"],
  ]),
  long("earlyRemoval", "a checkpoint removes files that became unused after its cut", actors, /^durability/, [
    [writer, "of unused)", "of [...log.sizes.keys()].filter((one) => !usage.files.has(one)))"],
  ]),
  long("earlyCheckpoint", "a checkpoint does not wait for the log", actors, /^durability/, [
    [writer, "await durable;", "durable.catch(() => undefined);"],
  ]),
  long("unbookedMove", "a move reserves no room on its target", placement("tightRepair"), /^placement: room/, [
    ["services/cluster/placement/surveyed-layout.ts", "disks.incoming(step.add, bytes, ensemble)", "void 0"],
  ]),
  long("droppedCopy", "a copy is dropped without a replacement", placement("leaveInOutage"), /^placement: M1/, [
    [planner, "free.length === 0", "withRoom.length === 0"],
  ]),
];

export const drilled: readonly Flagged[] = [
  short("unconfirmed", "a leader refuses a create without confirming its lead", { theme: "leases" }, /unconfirmed:/, [
    ["services/consensus/leader/leader.ts", 'exists", object), "read")', 'exists", object))'],
  ]),
  short("unsavedManager", "the cluster state is not saved", { workloads: ["keys"] }, /manager that is not durable/, [
    ["services/storage/metadata/peer-records.ts", " || batch.manager !== undefined;", ";"],
  ]),
  short("touch", "a touch keeps only the TTL", { workloads: ["sharers"] }, /drill sessionEntries never completes/, [
    ["services/features/expiry/expiries.ts", "...before, ttlMs: wanted.ttlMs", "...wanted"],
  ]),
  short("guardedTtl", "the gateway drops the TTL of a guarded write", gateway, /drill jsonEntries:/, [
    [
      "gateway/calls.ts",
      "context)), ...expiryOf(request)",
      "context)), ...(request.guard === undefined && expiryOf(request))",
    ],
  ]),
  short("lateContext", "an action gets the context of the end of its step", actors, /drill steps/, [
    ["actors/step/step.ts", "pack(info.context)", "pack(snapshot.context)"],
  ]),
  short("surplus", "a live replica goes in place of one that is down", placement("placeByHand"), /count:/, [
    [planner, "surplus = nodes.find(isDown)", "surplus = nodes.find((one) => !isDown(one))"],
  ]),
  // In this seed the operator has to resume once, which must not excuse a cluster that stays short of a replica.
  searching(0.5, [865_297_234])("endlessPause", "a resume keeps the pause", { nodes: [5] }, /whole.*cluster resume/, [
    ["protocol/cluster/placement-operations.ts", "isPaused === placementOf(state).isPaused", "!isPaused"],
  ]),
];
