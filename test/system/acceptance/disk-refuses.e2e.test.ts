/** The disk of a node takes nothing for a while, neither data nor log lines; then it works again. */
import { execFileSync } from "node:child_process";
import { afterEach, expect, test } from "vitest";
import { eventually, findNatsServer, ProcessCluster, putSurely } from "#test/support/cluster";

let cluster: ProcessCluster | undefined;
afterEach(() => cluster?.stop());

/** The largest file that a process may write to. Root is not needed to lift it again. */
function limitFiles(pid: number, bytes: "0" | "unlimited"): void {
  execFileSync("prlimit", ["--pid", String(pid), `--fsize=${bytes}:unlimited`]);
}

test.skipIf(findNatsServer() === undefined || process.platform !== "linux")(
  "the node recovers by itself, with its part of the ring, and stops when it is told to",
  async () => {
    const running = (cluster = await ProcessCluster.start());
    const client = await running.client();
    const demo = client.ensemble<number>(running.ensemble);
    const ring = client.ring<number>("bucket", { n: 3, r: 3, w: 3 });
    const victim = await running.leader();
    const isThere = async (): Promise<boolean> =>
      (await running.status()).ensembles[running.ensemble]?.peers.find(({ node }) => node === victim)?.state !==
      "offline";
    await putSurely(demo, "before", 1);
    for (let round = 1; round <= 2; round += 1) {
      limitFiles(running.pid(victim), "0");
      // Written until the node has noticed.
      await eventually("its peer has ended", async () => {
        await demo.put(`k${round}`, round).catch(() => undefined);
        return !(await isThere());
      });
      await putSurely(demo, `during${round}`, round);
      limitFiles(running.pid(victim), "unlimited");
      await running.allInPlace();
      await eventually("all vnodes answer", () => ring.put("k", round).catch(() => false as const));
    }
    for (const key of ["before", "during1", "during2"]) expect(await demo.get(key)).toBeDefined();
    expect(running.crashed).toEqual([]);
    await running.kill(victim, "SIGTERM");
  },
);
