/** The parts that protect data, and the tests that run against their mutants. Each entry is a file or a folder. */
export const parts: Readonly<Record<string, { readonly sources: string[]; readonly tests: string[] }>> = {
  store: {
    sources: ["services/storage"],
    tests: [
      "test/services/storage",
      "test/services/consensus/cold-disk.test.ts",
      "test/services/runtime/reopened-store.test.ts",
      "test/releases/migration",
      "test/processes/directory-lock",
      "test/cli/verify",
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
    tests: ["test/services/backup", "test/services/client/backup", "test/cli/bulk-parts"],
  },

  actors: {
    sources: ["actors"],
    tests: ["test/actors"],
  },

  gateway: {
    sources: ["gateway"],
    tests: ["test/gateway"],
  },

  placement: {
    sources: ["services/cluster/placement", "machines/protocol/cluster/planner.ts", "services/node/obsolete-copies.ts"],
    tests: ["test/services/cluster", "test/machines/planner", "test/services/node/members"],
  },

  keyspaces: {
    sources: ["services/client/keyspace"],
    tests: ["test/services/client/keyspace"],
  },

  import: {
    sources: ["services/transfer", "api/nats-kv"],
    tests: ["test/services/transfer", "test/api/nats-kv", "test/cli/import-export"],
  },

  core: {
    sources: ["services/consensus", "machines/peer", "machines/exchange", "machines/protocol/consensus"],
    tests: ["test/services/consensus", "test/machines"],
  },

  locks: {
    sources: ["services/features/locks"],
    tests: ["test/services/features/locks"],
  },
};

/** The parts from which `--by-seeds` draws by default. */
export const simulatedParts = ["core", "store", "locks", "placement", "actors", "gateway"];
