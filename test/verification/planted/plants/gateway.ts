/** Bugs that the workloads `gateway` and `locks` find. */
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

const callers = alone("gateway", { minutes: 0.1 });
const dyingCallers = alone("gateway", { minutes: 0.2, nemesis: ["callerDies"] });
const users = alone("locks", { minutes: 0.05, drawsWorld: true });
const handovers = alone("locks", { minutes: 0.1, nemesis: ["handovers"] });
const dyingHolders = alone("locks", { minutes: 0.3, nemesis: ["handovers", "callerDies"] });

function plant(finding: string, what: string, run: Plant["run"], from: number, edits: Edit[]): Plant {
  const judge = new RegExp(`^\\w+: ${finding}`);
  return {
    name: `gateway ${finding}`,
    what,
    edits,
    run,
    seeds: seedsFrom(from, 61),
    judge,
    isFirst: true,
    control: true,
  };
}

const ignoring = (call: string, field: string): Edit[] => [
  ["gateway/dispatcher.ts", "const result = await handlers[", `if (call === "${call}") delete request.${field}; $&`],
];

export const gateway: readonly Plant[] = [
  plant("guard", "a commit ignores its guard", callers, 1, ignoring("commit", "guard")),
  plant("commit", "a commit ignores its checks", callers, 1, ignoring("commit", "checks")),
  plant("addition", "an addition ignores its idempotency key", callers, 1, ignoring("add", "once")),
  plant("actor", "an event ignores its idempotency key", callers, 1, ignoring("actor-send", "once")),
  plant("rights", "a node ignores the access rules", users, 1, [
    ["services/node/access-control.ts", "this.#forbids(user, request)", "null"],
  ]),
  plant("exclusion", "a handover leaves out the live sessions", handovers, 2, [
    ["services/features/locks/lock-sessions.ts", "ages(): SessionAges {", "$& return { silentMs: 1e6, listed: [] };"],
  ]),
  plant("idle", "a handover gives each session its full TTL", dyingHolders, 9, [
    ["services/features/locks/lock-operations.ts", "handOver(): void {", "$& return;"],
  ]),
  plant("guard", "the leader accepts every guard", callers, 1, [
    ["services/features/locks/locks.ts", "isHeldBy(key: string, id: string): boolean | undefined {", "$& return true;"],
  ]),
  plant("idle", "a gateway keeps the grant of a dead caller", dyingCallers, 4, [
    ["gateway/dispatcher.ts", "<= maxBytes) return reply;", "<= maxBytes) return { body: reply.body };"],
  ]),
];
