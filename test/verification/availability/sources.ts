/** The current sources, in the form that `loadBuild` gives a built checkout. */
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { loadWatches } from "#services/features/watches/client/watch";

export { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
export { Cluster } from "#simulation/cluster";

await loadLocks();
await loadTransactions();
await loadWatches();
