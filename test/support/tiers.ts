/** Sorts the test files into tiers. Tests may import this list, unlike vitest.config.ts, which starts git. */

/** A file's suffix names its tier: see CONTRIBUTING.md. */
const plain = "test/**/!(*.sim|*.e2e).test.ts";
export const simulation = "test/**/*.sim.test.ts";
export const endToEnd = "test/**/*.e2e.test.ts";

/** `npm test` runs these files of the two slow tiers: seeds, planted bugs, the three jobs, a failover, and the gateway. */
export const simulationSample = [
  "test/simulation/seeds.sim.test.ts",
  "test/availability/drawn-worlds.sim.test.ts",
  "test/actors/law/same-end.sim.test.ts",
];
export const plantedSample = ["test/planted/sample.sim.test.ts"];
export const endToEndSample = [
  "test/cli/readme.e2e.test.ts",
  "test/visualizer/example.e2e.test.ts",
  "test/coverage/light.e2e.test.ts",
  "test/acceptance/kill-leader.e2e.test.ts",
  "test/gateway/service.e2e.test.ts",
];

/** These sweeps of the protocol and the store belong to the gate's stage `seeds`, except for the samples above. */
export const sweeps = "test/{actors,availability,planted,scenarios,services,simulation}/**/*.sim.test.ts";

/** `npm test` leaves these long files of the plain tier to the gate. Shorter ones cover each of their areas. */
export const longPlain = [
  "test/actors/{deadlines,drops,effects,failures,isolation,steps}.test.ts",
  "test/api/{adapters-differential,advance}.test.ts",
  "test/cli/{flags,import-export,keyspaces,locks-command,names-like-shards,placement}.test.ts",
  "test/gateway/{locks,write-back}.test.ts",
  "test/limits/{actors,gateway,keyspaces}.test.ts",
  "test/releases/migration.test.ts",
  "test/scenarios/settle.test.ts",
  "test/services/client/{backup,keys,keyspace/calls}.test.ts",
  "test/services/cluster/identity/first-start.test.ts",
  "test/services/cluster/manager/{deletion,membership}.test.ts",
  "test/services/consensus/{heartbeats/liveness,old-objects,reap-floor}.test.ts",
  "test/services/features/{expiry/expiry-clock,lists/lists,watches/watches}.test.ts",
  "test/services/features/locks/{candidates,every-path,leader,timeouts}.test.ts",
  "test/services/ring/{healing,members}.test.ts",
  "test/services/storage/{damage,check/check,tree/tree}.test.ts",
];

/** Tests that replace a module or a global provider, or watch every actor of their process. */
export const isolatedPlain = ["test/services/node/restarts.test.ts", "test/api/open-telemetry.test.ts"];
export const isolatedSimulation = ["test/coverage/recorder.sim.test.ts"];

/** The sample of simulations shares this project, because each project transforms and loads the sources again. */
export const quickFiles = { include: [plain, ...simulationSample], exclude: [...longPlain, ...isolatedPlain] };
