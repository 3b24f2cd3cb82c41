// @module-tag repeats
/**
 * Nodes of two builds work together, and so do their clients. The gate builds the releases into the folder
 * `QUORATE_RELEASES`. Without that variable both builds are this one, so the test only checks a rolling restart.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { QuorateError } from "#common/errors";
import type { QuorateClient } from "#services/types/public-types";
import { askDirectly, dispatcherOf, orThrow } from "#test/gateway/support";
import { findNatsServer, ProcessCluster } from "#test/support/cluster";
import { History } from "#test/support/histories";
import { expectLinearizable } from "#test/support/judge";
import { Load } from "#test/support/load";
import { useLongTimeouts } from "#test/support/long-timeouts";
import { previousRelease } from "../../releases/commits.mjs";

// The turns under the lock repeat no write, so no leader may change between the restarts.
useLongTimeouts();

/**
 * The limit of each call is only for calls that hang. A call that expires while it waits for a leader fails with UNAVAILABLE,
 * and how long a restart or an election takes depends on the machine.
 */
const timeoutMs = 60_000;

const root = fileURLToPath(new URL("../../..", import.meta.url));
const releases = process.env["QUORATE_RELEASES"];
const otherBuilds = releases === undefined ? [root] : [join(releases, previousRelease)];

function pathsOf(checkout: string) {
  const { bin, exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  return { command: join(checkout, bin.quorate), entry: join(checkout, exports["."].default) };
}

/** Clients of both builds compete for one lock, add to one counter, and see each other's writes in a mirror and a list. */
async function share(clients: readonly QuorateClient[], ensemble: string) {
  const call = { timeoutMs };
  const stores = clients.map((client) => client.ensemble<number>(ensemble));
  const mirrors = await Promise.all(stores.map((store) => store.mirror({ prefix: "shared/" }, call)));
  let turns = 0;
  return async () => {
    await Promise.all(
      stores.map((store) =>
        store.lock("turn", call, async (guard) => {
          const before = (await store.get("shared/turns", call))?.value ?? 0;
          await store.put("shared/turns", before + 1, { ...call, guard, ttlMs: 600_000 });
          await store.counter("turns").add(1, call);
        }),
      ),
    );
    turns += stores.length;
    for (const [at, store] of stores.entries()) {
      expect(await store.counter("turns").get(call)).toBe(turns);
      expect(await store.list({ prefix: "shared/" }, call).toArray()).toMatchObject([{ value: turns }]);
      await expect.poll(() => mirrors[at]?.get("shared/turns")?.value, { timeout: call.timeoutMs }).toBe(turns);
    }
  };
}

let cluster: ProcessCluster | undefined;
let otherClient: QuorateClient | undefined;
afterEach(async () => {
  await otherClient?.close();
  await cluster?.stop();
});

/** Errors of the other build are of another class. Each client has its own keys, since both count their values alike. */
function own<T extends object>(ensemble: T, client: number): T {
  return new Proxy(ensemble, {
    get: (target, name) => {
      const call = Reflect.get(target, name) as (...args: unknown[]) => Promise<unknown>;
      return (key: string, ...args: unknown[]) =>
        call(`${client}/${key}`, ...args).catch(({ code, message }: QuorateError) =>
          Promise.reject(new QuorateError(code, message)),
        );
    },
  });
}

// A run that asks for another build must not pass by being skipped.
test.skipIf(findNatsServer() === undefined && releases === undefined).each(otherBuilds)(
  "nodes of the build %s are replaced one at a time by those of this one, and back, under load",
  async (directory) => {
    const [otherBuild, thisBuild] = [pathsOf(directory).command, pathsOf(root).command];
    const running = (cluster = await ProcessCluster.form(["n1", "n2", "n3"], otherBuild));
    await (await running.client(timeoutMs)).admin.createEnsemble(running.ensemble, { members: running.nodes });
    await running.allInPlace();
    const { connect } = (await import(pathToFileURL(pathsOf(directory).entry).href)) as {
      connect: (options: object) => Promise<QuorateClient>;
    };
    otherClient = await connect({ cluster: running.name, servers: running.url, timeoutMs });
    const clients = [await running.client(timeoutMs), otherClient];
    const work = clients.map((client, index) => {
      const [history, ensemble] = [new History(), own(client.ensemble<string>(running.ensemble), index)];
      const load = new Load({ history, ensemble, processes: 2, keys: 6, timeoutMs, pauseMs: 5 });
      return { history, ensemble, load };
    });
    const takeTurns = await share(clients, running.ensemble);
    const gateway = dispatcherOf(() => running.client(timeoutMs));
    onTestFinished(() => gateway.stop());
    const ask = (call: string, fields: object) => orThrow(askDirectly(gateway, running.ensemble)(call, fields));
    // A gateway of this build serves the nodes of the other one.
    const { lock: guard } = await ask("acquire", { name: "json", ttlMs: 600_000 });
    await ask("put", { key: "json", value: 1, guard });
    expect((await ask("changes", { prefix: "json" })).events[0]).toMatchObject({ entry: { value: 1 } });
    await ask("release", { lock: guard });
    for (const build of directory === root ? [thisBuild] : [thisBuild, otherBuild, thisBuild]) {
      running.build = build;
      for (const node of running.nodes) {
        await running.kill(node, "SIGTERM");
        running.startNode(node);
        await running.allInPlace();
        await takeTurns();
        for (const { load } of work) {
          await load.moreWrites(20, 5 * timeoutMs);
          load.nextKeys();
        }
      }
    }
    // Clients of the other build keep working when the cluster uses all features of this one.
    const [client] = clients as [QuorateClient];
    await client.admin.finalize({ timeoutMs });
    await client.admin.place(running.ensemble, { replicas: 3 }, { timeoutMs });
    await client.admin.ensureKeyspace("wide", { shards: 2 });
    await client.keyspace("wide").put("k", 1);
    expect((await orThrow(askDirectly(gateway, "wide")("get", { key: "k" }))).entry.value).toBe(1);
    await takeTurns();
    for (const { history, ensemble, load } of work) {
      await load.stop();
      for (const key of history.perKey().keys()) await history.readBack(ensemble, key);
      expectLinearizable(history);
      // Each node hands over before it stops. On a slow machine a leader may still be lost in between.
      const codes = new Set(history.records.map(({ code }) => code));
      for (const code of codes) expect(["", "PRECONDITION_FAILED", "UNKNOWN_OUTCOME"]).toContain(code);
    }
    expect(running.crashed).toEqual([]);
  },
);
