// @module-tag repeats
/** The procedure of docs/operations/RECOVERY.md for full disks. The release run follows it on three small file systems that are really full. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, statfsSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { eventually, isFull } from "#test/support/cluster";
import { describeLong } from "#test/support/long";
import { codeOf } from "#test/support/test-cluster";
import { firstStart } from "./support/first-start.ts";
import { surely } from "./support/kinds.ts";
import { recovery } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";
import type { Site } from "./support/site.ts";

const nodes = ["n1", "n2", "n3"];
const mounted: string[] = [];
// This hook runs after that of the site, which ends the nodes.
afterAll(() => {
  for (const path of mounted) {
    execFileSync("umount", [path]);
    rmSync(path, { recursive: true });
  }
});

/** The mounts are outside the site's folder, which is removed first. They need Linux and root. */
function mountSmallDisks(site: Site): void {
  mkdirSync(site.path("data"));
  for (const node of nodes) {
    const path = mkdtempSync(join(tmpdir(), "quorate-small-disk-"));
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=32m", "tmpfs", path]);
    mounted.push(path);
    symlinkSync(path, site.path(`data/${node}`));
  }
}

const mayMount = isFull && process.platform === "linux" && process.getuid?.() === 0;
const site = useSite(async (opened) => {
  if (mayMount) mountSmallDisks(opened);
  await firstStart(opened);
});
const procedure = proceduresOn(site);

/** Writes below `logs/` with several writers, until each has been refused. The ledger's own writes would be refused too, so they pause. */
async function fill(bytes: number): Promise<void> {
  const { ledger } = site();
  const orders = ledger.client.ensemble("orders");
  await ledger.pause();
  const write = async (_: unknown, writer: number): Promise<void> => {
    for (let at = 0; (await codeOf(orders.put(`logs/${writer}/${at}`, new Uint8Array(bytes)))) !== "NO_SPACE";) at += 1;
  };
  await Promise.all(Array.from({ length: 16 }, write));
}

const keepsData = (): Promise<unknown> => surely(() => site().ledger.client.ensemble("orders").put("kept", "value"));

it(
  "A disk fills up: the cluster is healthy after the deletion",
  procedure(recovery, "A disk fills up", async ({ ledger }, blocks) => {
    const orders = ledger.client.ensemble("orders");
    await surely(() => orders.put("logs/first", 1));
    await site().run(...blocks);
    expect(await surely(() => orders.get("logs/first"))).toBeUndefined();
  }),
);

describeLong(() => {
  it.skipIf(!mayMount).each([400_000, 1500])(
    "three full disks serve, and take values of %i bytes again",
    async (bytes) => {
      const { ledger } = site();
      await keepsData();
      await fill(bytes);
      await eventually("a disk is reported", async () =>
        (await ledger.client.health()).problems.some(({ kind }) => kind === "disk-full"),
      );
      const orders = ledger.client.ensemble("orders");
      expect(await surely(() => orders.get("kept"))).toMatchObject({ value: "value" });
      expect(await surely(() => orders.lock("while full", () => "held"))).toBe("held");
      await site().runLines(["quorate backup --out full.backup --cluster shop"]);
      await procedure(recovery, "A disk fills up", async (_, blocks) => {
        await site().run(...blocks);
        ledger.resume();
      })();
      for (const node of nodes) expect(site().node(node).output).not.toMatch(/ENOSPC|No space left/);
    },
  );
});

describeLong(() => {
  it.skipIf(!mayMount)("nodes start, read and delete after another program has filled their disks", async () => {
    const { ledger } = site();
    await keepsData();
    await ledger.pause();
    await site().stop(...nodes);
    await site().runLines(nodes.map((node) => `cat /dev/zero > data/${node}/other || true`));
    expect(mounted.map((path) => statfsSync(path).bavail)).toEqual([0, 0, 0]);
    await site().runLines(
      nodes.map((node) => `quorate node --name ${node} --cluster shop --data data/${node} --members n1,n2,n3`),
    );
    const orders = ledger.client.ensemble("orders");
    expect(await surely(() => orders.get("kept"))).toMatchObject({ value: "value" });
    await surely(() => orders.delete("kept"));
    await eventually("a put is refused", async () => (await codeOf(orders.put("new", 1))) === "NO_SPACE");
    await site().runLines(["rm data/n?/other", "until quorate cluster health --cluster shop; do sleep 1; done"]);
    expect(await site().audit()).toEqual([]);
  });
});
