// @module-tag repeats
/**
 * Nodes as processes that lose their disks, get old ones back, or run twice. Whatever happens, there is one cluster, and what it has
 * acknowledged. Source: docs/internals/decisions/0016-identity.md.
 */
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connect } from "#api/quorate";
import type { EnsembleClient } from "#services/types/public-types";
import { eventually, findNatsServer, ProcessCluster, putSurely } from "#test/support/cluster";
import { describeLong } from "#test/support/long";

const names = ["n1", "n2", "n3"];

describe.skipIf(findNatsServer() === undefined)(
  "three nodes with the same command line at every start",
  { timeout: 600_000 },
  () => {
    let cluster: ProcessCluster;
    let kv: EnsembleClient<number>;
    const dirOf = (name: string): string => join(cluster.directory, name);
    const ended = (name: string) =>
      eventually(`${name} ends by itself; it said: ${cluster.log(name).slice(-2000)}`, () => !cluster.isRunning(name));
    /** Every node has a peer that leads or follows, and is trusted. */
    const whole = () =>
      eventually("all have their data", async () => {
        const peers = (await cluster.status()).ensembles["kv"]?.peers ?? [];
        return peers.length === 3 && peers.every(({ state, trusted }) => trusted && /^(leading|following)/.test(state));
      });

    beforeAll(async () => {
      cluster = await ProcessCluster.form(names);
      await cluster.run("cluster", "create-ensemble", "kv", "--members", names.join(), "--timeout", "120000");
      kv = (await cluster.client(120_000)).ensemble<number>("kv");
      await putSurely(kv, "balance", 1);
      await whole();
    });
    afterAll(() => cluster.stop());

    it("one disk is lost, and its node starts first: it comes back as a new member, and no acknowledged write is lost", async () => {
      await cluster.kill("n3");
      await putSurely(kv, "balance", 2);
      await Promise.all([cluster.kill("n1"), cluster.kill("n2")]);
      rmSync(dirOf("n1"), { recursive: true });
      cluster.startNode("n1");
      await eventually("n1 says whom it waits for", () =>
        cluster.log("n1").includes("n1 is in no cluster yet: n2, n3 did not answer"),
      );
      cluster.startNode("n3");
      await eventually("n3 runs", () => cluster.log("n3").split("n3 ready").length > 1);
      cluster.startNode("n2");
      expect((await kv.get("balance"))?.value).toBe(2);
      await eventually("n1 has its place back", async () =>
        JSON.stringify((await cluster.status()).ensembles["kv"]?.views).includes("n1#2"),
      );
      await whole();
      expect((await cluster.status()).nodes).toEqual(names);
      expect((await kv.get("balance"))?.value).toBe(2);
    });

    it("a directory is copied, and the copy is started: it is refused, and the first node works on", async () => {
      // The node may write meanwhile. A mark that is newer than the other files would show a damaged copy.
      cpSync(join(dirOf("n2"), "high-water"), join(dirOf("copy"), "high-water"));
      cpSync(dirOf("n2"), dirOf("copy"), { recursive: true, force: false });
      cluster.startProcess("copy", "n2", "--members", names.join(), "--json", "--set", "quorumTimeoutMs=10000");
      await ended("copy");
      expect(cluster.log("copy")).toContain("DUPLICATE_NODE");
      expect(cluster.crashed.splice(0)).toEqual(["copy ended with 1"]);
      expect(cluster.isRunning("n2")).toBe(true);
      await whole();
    });

    it("an old copy of a directory is put back: it is refused as often as it is started", async () => {
      await cluster.kill("n2");
      cluster.startNode("n2");
      await whole();
      await putSurely(kv, "balance", 3);
      await cluster.kill("n2");
      renameSync(dirOf("n2"), dirOf("newest"));
      renameSync(dirOf("copy"), dirOf("n2"));
      for (let time = 0; time < 2; time += 1) {
        cluster.startNode("n2");
        await ended("n2");
      }
      expect(cluster.log("n2")).toMatch(
        /STALE_DATA[\s\S]*Put the newest directory back, or start n2 with an empty one/,
      );
      expect(cluster.crashed.splice(0)).toEqual(["n2 ended with 1", "n2 ended with 1"]);
      rmSync(dirOf("n2"), { recursive: true });
      renameSync(dirOf("newest"), dirOf("n2"));
      cluster.startNode("n2");
      await whole();
      expect((await kv.get("balance"))?.value).toBe(3);
    });

    // The short run has these cases on virtual time, in test/services/cluster/identity.
    describeLong(() => {
      it("two disks are lost while the third node is down: nothing is made, and what is left stays", async () => {
        await putSurely(kv, "balance", 4);
        await Promise.all(names.map((name) => cluster.kill(name)));
        for (const name of ["n1", "n2"]) {
          renameSync(dirOf(name), dirOf(`${name}.lost`));
          cluster.startNode(name);
        }
        const waits = (name: string): number => cluster.log(name).split("is in no cluster yet").length;
        const before = waits("n2");
        await eventually("both wait", () => waits("n1") > 2 && waits("n2") > before);
        cluster.startNode("n3");
        await eventually("n1 hears of the cluster, which has no quorum", () =>
          /no cluster yet: .*(root|quorum|serves)/.test(cluster.log("n1")),
        );
        // The disks are found again.
        for (const name of ["n1", "n2"]) {
          await cluster.kill(name);
          rmSync(dirOf(name), { recursive: true });
          renameSync(dirOf(`${name}.lost`), dirOf(name));
          cluster.startNode(name);
        }
        expect((await kv.get("balance"))?.value).toBe(4);
        expect((await cluster.status()).nodes).toEqual(names);
        expect(cluster.crashed).toEqual([]);
      });
    });

    it("two disks are lost for good: an operator makes the third one's data the truth, and nothing that it holds is lost", async () => {
      await whole();
      await putSurely(kv, "balance", 5);
      await whole();
      for (const name of ["n1", "n2"]) {
        await cluster.kill(name);
        rmSync(dirOf(name), { recursive: true });
        cluster.startNode(name);
      }
      const recover = (ensemble: string, ...options: readonly string[]) =>
        cluster.run("cluster", "recover", ensemble, "--node", "n3", ...options);
      const warning = await recover("kv");
      expect(warning.code).toBe(2);
      expect(warning.stderr).toMatch(/Writes that only n1, n2 held are lost, and deleted keys can return/);
      for (const ensemble of ["root", "kv"]) {
        const { code, stderr } = await recover(ensemble, "--yes");
        expect(code, `recover ${ensemble}: ${stderr}`).toBe(0);
      }
      expect((await kv.get("balance"))?.value).toBe(5);
      const joined = async () => (await cluster.run("cluster", "members", "kv", "--add", "n1,n2")).code === 0;
      await eventually("the others are members again", joined);
      await whole();
      await cluster.kill("n3");
      expect((await kv.get("balance"))?.value).toBe(5);
      expect(cluster.crashed).toEqual([]);
    });

    describeLong(() => {
      it("a node that makes its cluster alone loses its disk and starts first: it ends when the first cluster is back, and no write is lost", async () => {
        const start = (name: string) =>
          cluster.startProcess(
            `alone-${name}`,
            name,
            "--cluster",
            "alone",
            ...(name === "n1" ? ["--enable"] : ["--join", "n1"]),
          );
        const ready = (name: string, times = 1) =>
          eventually(`${name} is ready`, () => cluster.log(`alone-${name}`).split(`${name} ready`).length > times);
        const client = () => connect({ cluster: "alone", servers: cluster.url, timeoutMs: 20_000 });
        for (const name of names) start(name);
        await Promise.all(names.map((name) => ready(name)));
        const before = await client();
        await before.admin.ensureEnsemble("kv", { members: names });
        await putSurely(before.ensemble<number>("kv"), "balance", 1);
        await cluster.kill("alone-n3");
        await putSurely(before.ensemble<number>("kv"), "balance", 2);
        await before.close();
        for (const name of ["n1", "n2"]) await cluster.kill(`alone-${name}`);
        rmSync(dirOf("alone-n1"), { recursive: true });
        start("n1");
        await ready("n1", 2);
        start("n3");
        await ended("alone-n1");
        start("n1");
        await ended("alone-n1");
        expect(cluster.log("alone-n1").split("SPLIT_CLUSTER").length).toBeGreaterThan(2);
        expect(cluster.crashed.splice(0)).toEqual(["alone-n1 ended with 1", "alone-n1 ended with 1"]);
        start("n2");
        const after = await client();
        expect((await after.ensemble<number>("kv").get("balance"))?.value).toBe(2);
        await after.close();
        for (const name of ["n2", "n3"]) await cluster.kill(`alone-${name}`);
      });
    });

    describeLong(() => {
      it("two deployments of one name start at the same time: one process of each node stays, and there is one cluster", async () => {
        const processes = names.flatMap((name) => [`one-${name}`, `two-${name}`]);
        for (const process of processes)
          cluster.startProcess(process, process.slice(4), "--cluster", "twice", "--members", names.join());
        const running = () => processes.filter((process) => cluster.isRunning(process));
        await eventually("one of each stays", () => running().length === names.length);
        expect(
          running()
            .map((process) => process.slice(4))
            .sort(),
        ).toEqual(names);
        for (const process of processes)
          if (!cluster.isRunning(process)) expect(cluster.log(process)).toContain("DUPLICATE_NODE");
        // A process that ended late may have taken part in the first start. Then there is no cluster, and the log says what to do.
        await eventually("they are in a cluster, or say why not", () =>
          running().every((process) => /ready|was lost during the first start/.test(cluster.log(process))),
        );
        const client = await connect({ cluster: "twice", servers: cluster.url, timeoutMs: 20_000 });
        try {
          // It belongs to the cluster that answers first. From the second call on it would reject if there were another one.
          for (let time = 0; time < 3; time += 1) await client.status();
        } finally {
          await client.close();
        }
      });
    });
  },
);
