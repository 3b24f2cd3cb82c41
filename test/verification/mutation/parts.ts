/**
 * The parts that protect data, and their nearest tests. Each entry is the start of a path. A test file of the slow
 * tiers counts only if an entry is its whole path.
 */
export const parts: Readonly<Record<string, { readonly sources: string[]; readonly tests: string[] }>> = {
  store: {
    sources: ["services/storage"],
    tests: [
      "test/services/storage",
      "test/services/consensus/cold-disk.test.ts",
      "test/services/runtime/reopened-store.test.ts",
      "test/releases/migration",
      "test/cli/commands/verify",
    ],
  },

  transactions: {
    sources: ["services/features/transactions"],
    tests: ["test/services/features/transactions"],
  },

  handoff: {
    sources: ["services/ring/handoff"],
    tests: ["test/services/ring/handoff", "test/services/ring/healing", "test/services/ring/members"],
  },

  backup: {
    sources: ["services/backup"],
    tests: ["test/services/backup", "test/services/client/backup", "test/cli/terminal/progress-bar"],
  },

  actors: {
    sources: ["actors"],
    tests: ["test/actors", "test/system/limits/actors"],
  },

  gateway: {
    sources: ["gateway"],
    tests: ["test/gateway", "test/system/limits/gateway", "test/gateway/service.e2e.test.ts"],
  },

  placement: {
    sources: ["services/cluster/placement", "protocol/cluster/planner.ts", "services/node/obsolete-copies.ts"],
    tests: [
      "test/services/cluster",
      "test/protocol/cluster/planner",
      "test/services/node/members",
      "test/cli/placement",
    ],
  },

  keyspaces: {
    sources: ["services/client/keyspace"],
    tests: ["test/services/client/keyspace", "test/cli/keyspaces", "test/system/limits/keyspaces"],
  },

  import: {
    sources: ["services/transfer", "api/nats-kv"],
    tests: [
      "test/services/transfer",
      "test/api/nats-kv",
      "test/api/nats-kv/bucket-connection.e2e.test.ts",
      "test/cli/import-export",
    ],
  },

  core: {
    sources: ["services/consensus", "machines/peer", "machines/exchange", "protocol/consensus"],
    tests: [
      "test/services/consensus",
      "test/machines",
      "test/protocol",
      "test/generated",
      "test/verification/scenarios",
      "test/services/node",
    ],
  },

  watches: {
    sources: ["services/features/watches"],
    tests: ["test/services/features/watches"],
  },

  locks: {
    sources: ["services/features/locks"],
    tests: ["test/services/features/locks"],
  },
};

/** These files need a process of their own, which a run against a mutant does not give them. */
export const isolatedTests = ["test/services/node/restarts.test.ts"];

/** The weights in a sample. `rest` is all other parts together. */
export const weights: Readonly<Record<string, number>> = { core: 2, locks: 1, store: 1, actors: 1, rest: 1 };
