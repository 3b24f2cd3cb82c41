/** A rolling restart of the NATS servers in lame duck mode is invisible to callers (docs/operations/NATS.md). */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect, type Logger, startNode } from "#api/quorate";
import { OpenSession } from "#services/features/locks/client/session";
import { eventually } from "#test/support/suites/bus";
import { startNatsCluster } from "#test/support/nats-cluster";
import { isFull } from "#test/support/short-run";

const members = ["n1", "n2", "n3"];
/** No leader may change by accident, however long a busy machine stalls this process. */
const settings = { followerTimeoutMs: 3000, quorumTimeoutMs: 2000, prefollowTimeoutMs: 1500 };

test("three routed servers restart in turn while 32 clients write and one holds a lock: no call fails, and the lock is kept", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorate-rolling-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const nats = await startNatsCluster(members.map(() => ""));
  onTestFinished(() => nats.close());
  const urls = nats.servers.map(({ url }) => url);
  const losses: string[] = [];
  const log: Logger = (_level, message) => void (message.includes("is lost") && losses.push(message));
  const common = { cluster: "demo", log, nats: { pingInterval: 10_000 } };
  const nodes = await Promise.all(
    members.map((name, at) =>
      startNode({ ...common, name, members, settings, servers: urls[at] as string, dataDir: join(directory, name) }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop()))));
  await nodes[0]?.ensureEnsemble("e", { members }, { timeoutMs: 120_000 });
  // Half of the clients know all servers. The others know one, and learn the rest from it.
  const clients = await Promise.all(
    Array.from({ length: 32 }, (_, at) =>
      connect({ ...common, servers: at % 2 === 0 ? urls : (urls[at % 3] as string), timeoutMs: 30_000 }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  const stores = clients.map((client) => client.ensemble<number>("e"));
  // A busy machine can delay renewals past the default lifetime, so the test uses a long one and counts them.
  const renewals = vi.spyOn(OpenSession.prototype, "renew").mock.settledResults;
  const lock = await stores[0]?.acquire("job", { session: await stores[0].session({ ttlMs: 300_000 }) });

  const failures: unknown[] = [];
  const counts = stores.map(() => 0);
  let isWriting = true;
  const writers = stores.map(async (store, at) => {
    let { version } = await store.put(`k${at}`, 0);
    // Each write is conditional on the last one, so a write that was lost or applied twice fails the next.
    while (isWriting) {
      ({ version } = await store.update(`k${at}`, version, (counts[at] ?? 0) + 1));
      counts[at] = (counts[at] ?? 0) + 1;
    }
  });
  for (const writer of writers) writer.catch((error: unknown) => failures.push(error));
  const allWriteAgain = async (): Promise<void> => {
    const before = [...counts];
    await eventually(() =>
      expect(failures.length > 0 || counts.every((count, at) => count > (before[at] ?? 0) + 1)).toBe(true),
    );
    expect(failures).toEqual([]);
  };

  await allWriteAgain();
  for (const server of nats.servers) {
    process.kill(server.pid, "SIGUSR2");
    // A server waits for its grace period even if no client is left. The short run does not wait for that.
    const isLeft = async (): Promise<boolean> => (await nats.clientsOf(server)) === 0;
    // The request fails if the server has ended by itself.
    if (!isFull) await vi.waitUntil(isLeft, { timeout: 600_000 }).then(server.kill, () => undefined);
    await server.ended;
    await server.restart();
    await nats.whenRouted();
    const begun = renewals.length;
    await allWriteAgain();
    await eventually(() => expect(renewals.slice(begun).map(({ type }) => type)).toContain("fulfilled"));
  }
  isWriting = false;
  await Promise.all(writers);
  expect(losses).toEqual([]);
  expect(lock?.isHeld).toBe(true);
  const entries = await stores[1]?.getMany(stores.map((_, at) => `k${at}`));
  expect(entries?.map((entry) => entry?.value)).toEqual(counts);
});
