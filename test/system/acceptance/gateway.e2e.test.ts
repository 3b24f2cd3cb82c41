// @module-tag repeats
/** Three gateways are killed and paused in turn, while JSON callers and Node.js clients share keys and a lock. */
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { QuorateError } from "#common/errors";
import type { EnsembleClient } from "#services/types/public-types";
import { type Ask, connectCaller, Follower, type Json, orThrow } from "#test/gateway/support";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";
import { History } from "#test/support/histories";
import { expectLinearizable } from "#test/support/judge";
import { Load } from "#test/support/load";
import { sized } from "#test/support/short-run";

/** Six faults kill and pause each gateway once. */
const faults = sized(2, 18);
const gateways = ["g1", "g2", "g3"];
const ttlMs = 3000;
const pauseMs = 10;

/** Rejects as the client would: "no responders" means not applied, and silence leaves a write open (G1). */
function coded(ask: Ask): Ask {
  return (call, fields) =>
    orThrow(
      ask(call, fields).catch((error: Error & { isNoResponders?(): boolean }) => {
        if (error.isNoResponders?.() === true) throw new QuorateError("UNAVAILABLE", "no responders");
        if (error.name !== "TimeoutError") throw error;
        throw new QuorateError(call === "get" ? "TIMEOUT" : "UNKNOWN_OUTCOME", "no reply");
      }),
    );
}

/** The calls of `Load`, as JSON requests. */
function jsonEnsemble(ask: Ask): EnsembleClient<string> {
  const write = async (call: string, fields: object): Promise<Json> => ({ ...fields, ...(await ask(call, fields)) });
  return {
    get: async (key: string) => (await ask("get", { key })).entry ?? undefined,
    put: (key: string, value: string) => write("put", { key, value }),
    create: (key: string, value: string) => write("create", { key, value }),
    update: (key: string, version: string, value: string) => write("update", { key, version, value }),
    delete: (key: string) => ask("delete", { key }),
    safeDelete: (key: string, version: string) => ask("delete", { key, version }),
  } as unknown as EnsembleClient<string>;
}

/** The time in which a holder was entitled to believe that it has the lock. */
interface Tenure {
  readonly by: "json" | "client";
  readonly token: bigint;
  readonly fromMs: number;
  untilMs: number;
}

/** Holders read a number, and write it back increased, with the guard alone. Two holders would write the same one. */
class Contenders {
  readonly tenures: Tenure[] = [];
  readonly counted: number[] = [];

  count(by: Tenure["by"]): number {
    return this.tenures.filter((tenure) => tenure.by === by).length;
  }

  async asJson(ask: Ask): Promise<void> {
    let sentMs = performance.now();
    const { lock, token, validForMs } = await ask("acquire", { name: "job", ttlMs, waitMs: 300 });
    const tenure: Tenure = {
      by: "json",
      token: BigInt(token),
      fromMs: performance.now(),
      untilMs: sentMs + validForMs,
    };
    this.tenures.push(tenure);
    try {
      const value = ((await ask("get", { key: "count" })).entry?.value ?? 0) + 1;
      sentMs = performance.now();
      tenure.untilMs = sentMs + (await ask("renew", { lock })).validForMs;
      await ask("put", { key: "count", value, guard: lock });
      this.counted.push(value);
    } finally {
      tenure.untilMs = Math.min(tenure.untilMs, performance.now());
      await ask("release", { lock }).catch(() => ask("release", { lock }));
    }
  }

  async asClient(store: EnsembleClient<number>): Promise<void> {
    await store.lock("job", { timeoutMs: 5000 }, async (guard) => {
      const fromMs = performance.now();
      const tenure: Tenure = { by: "client", token: guard.fencingToken, fromMs, untilMs: fromMs };
      this.tenures.push(tenure);
      const value = ((await store.get("count"))?.value ?? 0) + 1;
      await store.put("count", value, { guard });
      this.counted.push(value);
      if (guard.isHeld) tenure.untilMs = performance.now();
    });
  }

  /** A grant whose validity had ended when it arrived was never a tenure. */
  overlaps(): string[] {
    const valid = this.tenures.filter(({ fromMs, untilMs }) => untilMs > fromMs);
    return valid.flatMap((tenure, at) => {
      const before = valid[at - 1];
      const isAfter = before === undefined || (before.untilMs <= tenure.fromMs && before.token < tenure.token);
      return isAfter ? [] : [`${before.by} ${before.token} and ${tenure.by} ${tenure.token}`];
    });
  }
}

async function injectFaults(cluster: ProcessCluster, working: () => Promise<void>, stepDown: () => Promise<unknown>) {
  for (let fault = 0; fault < faults; fault += 1) {
    const name = gateways[fault % gateways.length] as string;
    const isKill = fault % 2 === 0;
    await (isKill ? cluster.kill(name) : cluster.pause(name));
    const faultMs = performance.now();
    if (fault % 6 === 0) await stepDown();
    await working();
    // A pause outlasts the sessions of the calls that wait in that gateway.
    if (!isKill) await eventually("a session has expired", () => performance.now() - faultMs > ttlMs);
    await (isKill ? cluster.startGateway(name) : cluster.resume(name));
    await working();
  }
}

test.skipIf(findNatsServer() === undefined)(
  `${faults} faults of gateways: the history is linearizable, the lock has one holder, and changes misses nothing`,
  async () => {
    const cluster = await ProcessCluster.start();
    onTestFinished(() => cluster.stop());
    await Promise.all(gateways.map((name) => cluster.startGateway(name)));
    const client = await cluster.client();
    const store = client.ensemble<string>(cluster.ensemble);
    const callers = await Promise.all(
      [700, 300_000].map((timeoutMs) => connectCaller({ servers: cluster.url, cluster: cluster.name, timeoutMs })),
    );
    onTestFinished(() => void callers.map(({ connection }) => connection.close()));
    const [ask, askPatiently] = callers.map((caller) => coded(caller.ask)) as [Ask, Ask];

    const history = new History();
    const loads = [store, jsonEnsemble(ask)].map(
      (ensemble, at) =>
        new Load({ history, ensemble, processes: 3, firstProcess: 1 + 3 * at, keys: 4, timeoutMs: 5000, pauseMs }),
    );
    const [contenders, follower] = [new Contenders(), new Follower("")];
    let isRunning = true;
    const loops = [
      () => contenders.asJson(ask),
      () => contenders.asJson(ask),
      () => contenders.asClient(client.ensemble(cluster.ensemble)),
      () => follower.step(ask, { waitMs: 300 }),
    ].map(async (step) => {
      for (; isRunning; await delay(pauseMs))
        await step().catch((error: unknown) => {
          if (!/^(UNAVAILABLE|UNKNOWN_OUTCOME|TIMEOUT|LOCK_LOST)$/.test((error as QuorateError).code)) throw error;
        });
    });
    const progress = (): number[] => [contenders.count("json"), contenders.count("client"), follower.events.length];
    const working = async (): Promise<void> => {
      const before = progress();
      const advanced = eventually("all advance", () => progress().every((count, at) => count > (before[at] ?? 0)));
      await Promise.race([Promise.all([advanced, ...loads.map((load) => load.moreWrites(5))]), ...loops]);
      for (const load of loads) load.nextKeys();
    };

    await working();
    await injectFaults(cluster, working, () => client.admin.stepDown(cluster.ensemble).catch(() => undefined));
    isRunning = false;
    await Promise.all([...loops, ...loads.map((load) => load.stop())]);

    for (const key of history.perKey().keys()) await history.readBack(store, key);
    await follower.catchUp(askPatiently);
    const resets = follower.events.filter(({ type }) => type === "reset").length;
    console.log(history.counts(), { grants: progress().slice(0, 2), events: follower.events.length, resets });
    expectLinearizable(history);
    expect(contenders.overlaps()).toEqual([]);
    expect(new Set(contenders.counted).size).toBe(contenders.counted.length);
    const entries = await store.list({ prefix: "" }).toArray();
    expect(follower.copy).toEqual(new Map(entries.map(({ key, value }) => [key, value])));
    expect(history.records.filter(({ code }) => code === "UNKNOWN_OUTCOME" || code === "TIMEOUT")).not.toEqual([]);
    expect(cluster.crashed).toEqual([]);
  },
);
