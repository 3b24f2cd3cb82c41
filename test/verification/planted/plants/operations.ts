/** Bugs of placement (docs/operations/PLACEMENT.md), of backups, and of a cluster under load or repair. */
import type { SimulateOptions, SimulationResult } from "#simulation/run";
import { planRun } from "#simulation/workload-plan";
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

const judgesOf = ({ violations }: SimulationResult): string[] => violations.map(({ judge }) => judge);

function placement(name: string, what: string, edits: Edit[]): Plant {
  const judge = new RegExp(`^placement: ${name}:`);
  return { name, what, edits, run: alone("placement"), seeds: seedsFrom(1, 60), judge, control: true };
}

const backup = (what: string, options: Partial<SimulateOptions>): Plant => ({
  name: "operator backup",
  what,
  edits: [["services/backup/sorted-spool.ts", "this.#buffer.set(key, value);", "return;"]],
  run: alone("operator", options),
  seeds: [1],
  judge: /^durability: .*is lost$/s,
  isFirst: true,
  control: ({ stats }) => (stats.workloads.operator?.["lostKeys"] ?? 0) > 0,
});

function loseLeavingMember(seed: number): SimulateOptions {
  const run = { seed, nodes: 5, minutes: 0.4, operationsPerSecond: 1, nemesis: ["removeNode", "emptyDisk"] } as const;
  const plan = planRun(run);
  // Without n1, nobody replaces the lost member before its node is leaving. The later crashes make the removal time out.
  const events = [
    ["emptyDisk", "n3", 7000, 500],
    ["crash", "n1", 7100, 13_000],
    ["removeNode", "n3", 11_000, 0],
    ["crash", "n2", 11_400, 9000],
    ["crash", "n4", 11_400, 9000],
  ] as const;
  const faults = events.map(([kind, node, atMs, forMs], id) => ({ id, kind, nodes: [node], atMs, forMs, amount: 0 }));
  const setup = { ...plan.setup, members: ["n1", "n2", "n3"], checksReplicas: true };
  return { ...run, schedule: { ...plan, setup, faults } };
}

export const operations: readonly Plant[] = [
  placement("M1", "the views become joint as soon as the new member has accepted the proposal, without its copy", [
    ["machines/peer/members.ts", "hasAccepted(peer) && getOrZero(leadership.copied, peer) > 0", "hasAccepted(peer)"],
  ]),
  placement("M2", "every node counts as a target, whether or not it runs", [
    ["services/cluster/placement/surveyed-layout.ts", "...one, stalls:", '...one, condition: "steady", stalls:'],
  ]),
  placement("M3", "a node is replaced as soon as it is down", [
    ["services/cluster/placement/node-watch.ts", "msUntilLost(node: NodeName): number {", "$& return 0;"],
  ]),
  backup("a backup leaves entries out", { store: "placed", nemesis: ["restore"] }),
  backup("a restore leaves out entries of a lost shard", { store: "keyspace", nemesis: ["lostShard"] }),
  {
    name: "operator removal",
    what: "a removal is not cancelled, so a lost member on the leaving node is never replaced",
    edits: [["simulation/operator.ts", "cancelRemoval(node: NodeName): void {", "$& return;"]],
    run: loseLeavingMember,
    seeds: [940_146],
    judge: "convergence",
    givesAway: { what: "no other violation", is: (result) => judgesOf(result).join() === "convergence" },
    control: true,
  },
  {
    name: "load collapse",
    what: "the nodes refuse most of a surge",
    edits: [
      [
        "services/node/access-control.ts",
        "this.#forbids(user, request)",
        '/^load.\\d{3}/.test(request.key) ? "refused" : null',
      ],
    ],
    run: alone("load", { nemesis: ["surge"], stopAtFirst: true }),
    seeds: [1],
    judge: /^\w+: collapse:/,
    isFirst: true,
  },
  {
    name: "load replicas",
    what: "a member still lacks a write after an election",
    edits: [
      [
        "simulation/checkers/ledger.ts",
        "stored(node: NodeName, ensemble: EnsembleName, object: StoredObject): void {",
        '$& if (node === "n3" && object.key === "unread/1") return;',
      ],
    ],
    run: alone("load", { nemesis: ["crowd"] }),
    seeds: [1],
    judge: "convergence",
    givesAway: {
      what: "both judges",
      is: (run) => ["health", "convergence"].every((one) => judgesOf(run).includes(one)),
    },
  },
];
