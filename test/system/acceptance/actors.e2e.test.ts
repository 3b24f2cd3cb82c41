/** Rules A1 to A4 and A7 of docs/internals/ACTORS.md over real processes, which are killed, paused and cut off. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { durable } from "#api/actors";
import { hasJobs, Ledger, orderMachine } from "#test/actors/orders";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";
import { sized } from "#test/support/short-run";
import { type SourceChild, spawnSource } from "#test/support/source-child";

const total = sized(210, 2000);
const callers = 16;

/** A way to the NATS server that can stop carrying data, without closing its connections. */
async function openLink(url: string) {
  const sockets = new Set<Socket>();
  let isCut = false;
  const server = createServer((near) => {
    const far = connect(Number(new URL(url).port), "127.0.0.1");
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from);
      from.on("data", (data) => to.write(data)).on("error", () => undefined);
      from.on("close", () => (sockets.delete(from), to.destroy()));
      if (isCut) from.pause();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const cut = (value: boolean): void => {
    isCut = value;
    for (const socket of sockets) socket[value ? "pause" : "resume"]();
  };
  return { url: `nats://127.0.0.1:${(server.address() as AddressInfo).port}`, cut };
}

test.skipIf(findNatsServer() === undefined)(
  `three workers run ${total} orders while workers and nodes are killed, paused and cut off`,
  async () => {
    vi.spyOn(process, "emitWarning").mockReturnValue();
    const cluster = await ProcessCluster.start();
    onTestFinished(() => cluster.stop());
    const [workerLink, nodeLink] = [await openLink(cluster.url), await openLink(cluster.url)];
    const ledger = new Ledger();
    let onCharge: (worker: number) => void = () => undefined;
    const spawnWorker = (index: number): SourceChild => {
      const args = [index === 2 ? workerLink.url : cluster.url, cluster.name];
      const child = spawnSource(join(import.meta.dirname, "../../actors/orders.ts"), "runWorker", args, (line) => {
        ledger.record(line);
        if (line.includes(" charge ")) onCharge(index);
      });
      void child.ended.then((end) => end === "SIGKILL" || ledger.record(`error a worker has ended with ${end}`));
      return child;
    };
    const workers = [0, 1, 2].map(spawnWorker);
    const kill = async (child: SourceChild | undefined) => (child?.process.kill("SIGKILL"), child?.ended);
    onTestFinished(async () => void (await Promise.all(workers.map(kill))));
    const store = (await cluster.client(20_000)).ensemble("demo");
    const orders = durable(orderMachine(ledger.record), { store });

    /** Each fault returns its repair. */
    let linked = "";
    const faults: (() => Promise<() => unknown>)[] = [
      async () => (await kill(workers[0]), () => (workers[0] = spawnWorker(0))),
      async () => {
        linked = await cluster.leader();
        await cluster.kill(linked);
        return () => cluster.startProcess(linked, linked, "--ensemble", "demo=n1,n2,n3", "--nats", nodeLink.url);
      },
      async () => (workers[1]?.process.kill("SIGSTOP"), () => workers[1]?.process.kill("SIGCONT")),
      async () => {
        const leader = await cluster.leader();
        await cluster.pause(leader);
        return () => cluster.resume(leader);
      },
      async () => (workerLink.cut(true), () => workerLink.cut(false)),
      async () => (nodeLink.cut(true), () => nodeLink.cut(false)),
    ];

    // Each fault begins while its worker runs a charge, if that one gets any. It lasts until the others have finished a
    // batch of orders.
    const batch = total / (faults.length + 1);
    let next = 0;
    for (const [index, fault] of [undefined, ...faults].entries()) {
      const end = Math.round((index + 1) * batch);
      const placing = Promise.all(
        Array.from({ length: callers }, async () => {
          while (next < end) await ledger.place(orders, String(next++));
        }),
      );
      const finished = placing.then(() =>
        eventually("no job is left", async () => !(await hasJobs(store, "order", Date.now()).catch(() => true))),
      );
      const victim = Math.floor((index - 1) / 2);
      if (fault !== undefined)
        await Promise.race([
          finished,
          new Promise((resolve) => (onCharge = (worker) => worker === victim && resolve(worker))),
        ]);
      const repair = await fault?.();
      await finished;
      repair?.();
      await cluster.allInPlace();
      console.log("orders:", ledger.placed, "effects that ran again:", ledger.repeated);
    }

    expect([ledger.placed, await ledger.judge(orders), cluster.crashed]).toEqual([total, [], []]);
  },
);
