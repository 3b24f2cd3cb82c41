/** The cluster with which most procedures begin. */
import { type Block, commandsOf, operations } from "./pages.ts";
import type { Site } from "./site.ts";

/** Creates the cluster and the ensemble `orders` as printed, and starts the ledger's traffic. */
export async function firstStart(site: Site, blocks: Block[] = commandsOf(operations, "First start")): Promise<void> {
  await site.run(...blocks);
  await site.startClients();
}
