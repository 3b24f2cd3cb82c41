// @module-tag repeats
/** The operator of docs/operations/RECOVERY.md replaces every disk, and trusts `/ready` alone. With `--full` the ensemble has 100,000 keys. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { eventually, findNatsServer, isFull, ProcessCluster, putSurely } from "#test/support/cluster";
import { freePort } from "#test/support/ports";

const names = ["n1", "n2", "n3"];
const keys = isFull ? 100_000 : 500;
const writers = 200;

let cluster: ProcessCluster | undefined;
afterEach(() => cluster?.stop());

test.skipIf(findNatsServer() === undefined)(
  `the disks of all nodes are replaced, each as soon as /ready of the last one says 200: all ${keys} keys stay`,
  async () => {
    const running = (cluster = await ProcessCluster.form(names));
    const client = await running.client(60_000);
    await client.admin.ensureEnsemble("orders", { members: names });
    const orders = client.ensemble<string>("orders");
    const write = async (first: number): Promise<void> => {
      for (let n = first; n < keys; n += writers) await putSurely(orders, `k${n}`, `value of k${n}`);
    };
    await Promise.all(Array.from({ length: writers }, (_, first) => write(first)));

    for (const name of names) {
      await running.kill(name);
      rmSync(join(running.directory, name), { recursive: true });
      const port = await freePort();
      running.startProcess(name, name, "--members", names.join(), "--metrics", String(port));
      const isReady = () =>
        fetch(`http://127.0.0.1:${port}/ready`).then(
          ({ status }) => status === 200,
          () => false,
        );
      await eventually(`${name} is ready`, isReady);
      expect(running.log(name)).toContain(`orders/${name}#2 has finished its copy`);
    }

    let found = 0;
    for await (const { key, value } of orders.list({})) if (value === `value of ${key}`) found += 1;
    expect([found, running.crashed]).toEqual([keys, []]);
  },
);
