/**
 * Nodes of two builds work together, and so do their clients. The other build is in a directory of its own:
 * `QUORATE_OTHER_BUILD=DIR npx vitest run test/acceptance/upgrade.test.ts`. Without it, this one takes its place.
 */
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { afterEach, expect, test } from "vitest";
import { QuorateError } from "#machines/protocol/errors";
import type { QuorateClient } from "#services/client/public-types";
import { findNatsServer, ProcessCluster } from "#test/support/cluster";
import { History } from "#test/support/histories";
import { expectLinearizable } from "#test/support/judge";
import { Load } from "#test/support/load";

const directory = process.env["QUORATE_OTHER_BUILD"] ?? fileURLToPath(new URL("../..", import.meta.url));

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

test.skipIf(findNatsServer() === undefined)(
  "nodes of another build are replaced one at a time by those of this one, and back, under load",
  async () => {
    const otherBuild = join(directory, "dist/cli/main.js");
    const thisBuild = fileURLToPath(new URL("../../dist/cli/main.js", import.meta.url));
    const running = (cluster = await ProcessCluster.form(["n1", "n2", "n3"], otherBuild));
    await (await running.client(60_000)).admin.createEnsemble(running.ensemble, { members: running.nodes });
    await running.allInPlace();
    const { connect } = (await import(pathToFileURL(join(directory, "dist/cli/quorate.js")).href)) as {
      connect: (options: object) => Promise<QuorateClient>;
    };
    otherClient = await connect({ cluster: running.name, servers: running.url, timeoutMs: 5000 });
    const clients = [await running.client(), otherClient];
    const work = clients.map((client, index) => {
      const [history, ensemble] = [new History(), own(client.ensemble<string>(running.ensemble), index)];
      const load = new Load({ history, ensemble, processes: 2, keys: 6, timeoutMs: 5000, pauseMs: 5 });
      return { history, ensemble, load };
    });
    for (const build of [thisBuild, otherBuild]) {
      running.build = build;
      for (const node of running.nodes) {
        await running.kill(node, "SIGTERM");
        running.startNode(node);
        await running.allInPlace();
        for (const { load } of work) {
          await load.moreWrites(20);
          load.nextKeys();
        }
      }
    }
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
