/** Defines the tests of procedures. test/verification/gates/procedures.test.ts finds the calls of `procedure` in the sources. */
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "vitest";
import { type Block, commandsOf } from "./pages.ts";
import { Site } from "./site.ts";

/** The tests of a file share one site, and each goes on where the one before has ended. @returns its getter. */
export function useSite(prepare?: (site: Site) => Promise<void>): () => Site {
  let site: Site;
  let failed: string | undefined;
  beforeAll(async () => {
    site = new Site();
    await site.open();
    await prepare?.(site).catch((cause: unknown) => {
      throw new Error(site.shell.transcript(), { cause });
    });
  });
  beforeEach(() => {
    if (failed !== undefined) throw new Error(`the cluster is in an unknown state, because this has failed: ${failed}`);
  });
  afterEach(({ task }) => {
    if (failed !== undefined || task.result?.state !== "fail") return;
    failed = task.name;
    process.stderr.write(`${site.shell.transcript()}\n`);
  });
  afterAll(() => site.close());
  return () => site;
}

/** @throws Error unless the section has command blocks, and `work` runs all of them to their end. */
export async function follow(blocks: Block[], work: (blocks: Block[]) => Promise<void>): Promise<void> {
  if (blocks.length === 0) throw new Error("the procedure has no printed commands");
  await work(blocks);
  const left = blocks.filter(({ hasRun }) => !hasRun);
  if (left.length > 0) throw new Error(`no test has run the block that begins with: ${left[0]?.lines[0]}`);
}

/** Returns the function that makes the body of a section's test. That test also fails if the ledger has lost anything afterwards. */
export function proceduresOn(site: () => Site) {
  return (page: string, heading: string, work: (site: Site, blocks: Block[]) => Promise<void>) => async () => {
    await follow(commandsOf(page, heading), (blocks) => work(site(), blocks));
    expect(await site().audit()).toEqual([]);
  };
}
