/** docs/operations/RECOVERY.md, "Replace a lost disk", on processes: one lost disk of three loses no acknowledged write. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { eventually, findNatsServer, ProcessCluster, putSurely } from "#test/support/cluster";

const names = ["n1", "n2", "n3"];

let running: ProcessCluster | undefined;
afterEach(() => running?.stop());

test.skipIf(findNatsServer() === undefined).each(["pinned", "placed"])(
  "with %s members, a disk is lost while the only other node with its writes is down",
  async (kind) => {
    const cluster = (running = await (kind === "pinned" ? ProcessCluster.start(names) : ProcessCluster.form(names)));
    const client = await cluster.client(60_000);
    const name = kind === "pinned" ? cluster.ensemble : "orders";
    if (kind === "placed") await client.admin.ensureEnsemble(name, { replicas: 3 });
    const store = client.ensemble<string>(name);
    const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);
    const writeAll = (value: string) => Promise.all(keys.map((key) => putSurely(store, key, value)));
    const readAll = async () => new Set(await Promise.all(keys.map(async (key) => (await store.get(key))?.value)));
    const untilHealthy = () => eventually("the cluster is healthy", async () => (await client.health()).healthy);
    await writeAll("old");
    await untilHealthy();

    await cluster.kill("n3");
    await writeAll("new");
    await Promise.all([cluster.kill("n1"), cluster.kill("n2")]);
    rmSync(join(cluster.directory, "n2"), { recursive: true });
    for (const node of ["n2", "n3"]) cluster.startNode(node);
    await eventually("n2 says that it waits", () => cluster.log("n2").includes("n2 is in no cluster yet"));
    await expect(store.get("k0", { timeoutMs: 3000 })).rejects.toMatchObject({ code: "UNAVAILABLE" });

    cluster.startNode("n1");
    expect(await readAll()).toEqual(new Set(["new"]));
    await untilHealthy();
    await cluster.kill("n1");
    expect(await readAll()).toEqual(new Set(["new"]));
  },
);
