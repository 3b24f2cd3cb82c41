/** The cluster with which most procedures begin. */
import { type Block, commandsOf, operations } from "./pages.ts";
import type { Site } from "./site.ts";

/** The printed blocks, but with `orders` pinned to the three nodes, which earlier releases can do too. */
export function pinnedStart(): Block[] {
  return commandsOf(operations, "First start").map((block) => ({
    ...block,
    lines: block.lines.map((line) => line.replace("--replicas 3", "--members n1,n2,n3")),
  }));
}

/** Creates the cluster and the ensemble `orders`, and starts the ledger's traffic. */
export async function firstStart(site: Site, blocks: Block[] = pinnedStart()): Promise<void> {
  await site.run(...blocks);
  await site.startClients();
}
