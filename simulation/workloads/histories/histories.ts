/**
 * The workload `histories` makes the store keep revisions, so all other workloads of its run write through them. Its
 * own users change a few keys in every way, and read their histories. They also count keys, compare previous values,
 * and revoke locks.
 */
import type { Entry } from "#services/types/public-types";
import { faultOfHistory, type RecordedChange } from "../../checkers/revisions.ts";
import { ensembleName, homeTag, type SimulatedClient } from "../../cluster.ts";
import { losslessKinds } from "../../faults.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, count, pause, type Stage } from "../stage.ts";
import { Waits } from "../waits.ts";
import type { Workload, WorkloadKind } from "../workload.ts";
import { revokeStuck } from "./revocations.ts";

export const histories: WorkloadKind = {
  brings: [],
  tolerates: losslessKinds,
  create: (stage) => new Histories(stage),
};

export const revisedPrefix = `${homeTag}revised/`;
const keys = ["a", "b", "c"].map((name) => revisedPrefix + name);
/** Each commit moves a token to another key with this prefix, so their number stays. */
const tokenPrefix = `${homeTag}token/`;
const kinds = ["put", "put", "update", "expiring", "session", "commit", "delete", "purge"] as const;

class Histories implements Workload {
  readonly counts: Record<string, number> = {};
  readonly #stage: Stage;
  readonly #kept: number;
  readonly #changes: RecordedChange[] = [];
  readonly #clients: SimulatedClient[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#kept = stage.random("histories").pick([1, 4, 4, 64]);
  }

  async setUp(): Promise<void> {
    const { cluster, setup } = this.#stage;
    const config = { history: this.#kept };
    await new Waits(cluster, "service").ask(cluster.client("historian"), "the option history", (admin) =>
      setup.shards === undefined
        ? admin.ensureEnsemble(ensembleName, config)
        : admin.ensureKeyspace(ensembleName, config),
    );
  }

  begin(): void {
    const stage = this.#stage;
    const start = (name: string, main: (client: SimulatedClient, user: string) => Promise<unknown>): void => {
      const user = stage.setup.hasAccessRules === true ? "any" : name;
      const client = stage.cluster.client(name, 3000, undefined, user);
      this.#clients.push(client);
      stage.run(client, () => main(client, user));
    };
    for (const name of ["ann", "bob"]) start(name, (client, user) => this.#write(client, user, stage.random(name)));
    start("archivist", (client) => this.#read(client, stage.random("archivist")));
    start("counter", (client) => Promise.all([this.#countTokens(client), this.#compare(client)]));
    start("warden", (warden) => revokeStuck(stage, warden, this.#clients, this.counts));
  }

  async finish(): Promise<void> {
    const { cluster, withinMs } = this.#stage;
    const reader = cluster.client("last-archivist", withinMs);
    let left = keys.length;
    for (const key of keys)
      this.#stage.run(reader, async () => {
        while (!(await this.#check(reader, key))) await pause(reader, 200);
        left -= 1;
      });
    await cluster.runUntil(cluster.nowMs + 2 * withinMs, () => left === 0);
    if (left > 0) this.#stage.missed("histories", "after healing, a history cannot be read");
    for (const { clock } of [reader, ...this.#clients]) clock.kill();
  }

  async #write(client: SimulatedClient, user: string, random: SeededRandom): Promise<void> {
    const { cluster } = this.#stage;
    const { ensemble } = client;
    for (; !this.#stage.isHealed; await pause(client, 5 + random.exponential(250))) {
      const kind = random.pick(kinds);
      const [key = "", other = ""] = random.shuffle(keys);
      const value = `h${this.#changes.length}`;
      const common = { user, invokedAt: cluster.nowMs, acknowledgedAt: Infinity };
      const expires = kind === "expiring" || kind === "session";
      const change: RecordedChange =
        kind === "delete" || kind === "purge"
          ? { key, type: kind, ...common }
          : { key, type: "put", value, expires, ...common };
      const made: RecordedChange[] = kind === "commit" ? [change, { key: other, type: "delete", ...common }] : [change];
      this.#changes.push(...made);
      const writes: Record<typeof kind, () => Promise<Pick<Entry<string>, "version"> | void>> = {
        put: () => ensemble.put(key, value),
        update: () => ensemble.modify(key, () => value, { keepTtl: false }),
        expiring: () => ensemble.put(key, value, { ttlMs: random.pick([50, 400]) }),
        session: async () => {
          const session = await ensemble.session({ ttlMs: 3000 });
          return ensemble.put(key, value, { session }).finally(() => session.end());
        },
        commit: async () => {
          const { versions } = await ensemble.atomic().put(key, value).delete(other).commit();
          return { version: versions.get(key) ?? "" };
        },
        delete: () => ensemble.delete(key),
        purge: () => ensemble.purge(key),
      };
      const end = await writes[kind]().catch(codeOf);
      if (typeof end !== "string") Object.assign(change, { version: end?.version });
      for (const one of made)
        if (typeof end !== "string") one.acknowledgedAt = cluster.nowMs;
        else if (end === "UNAVAILABLE" || end === "PRECONDITION_FAILED") one.isRefused = true;
      if (typeof end !== "string") count(this.counts, kind);
    }
  }

  async #read(client: SimulatedClient, random: SeededRandom): Promise<void> {
    for (; ; await pause(client, 5 + random.exponential(200))) await this.#check(client, random.pick(keys));
  }

  /** @returns whether the history could be read. */
  async #check({ ensemble }: SimulatedClient, key: string): Promise<boolean> {
    const stage = this.#stage;
    const read = async (): Promise<void> => {
      const before = await ensemble.get(key);
      const invokedAt = stage.cluster.nowMs;
      const revisions = await ensemble.history(key);
      const version = (await ensemble.get(key))?.version === before?.version ? before?.version : undefined;
      const fault = faultOfHistory({ key, revisions, invokedAt, version }, this.#changes, this.#kept);
      if (fault !== "") stage.found("histories", `the history of ${key} is ${JSON.stringify(revisions)}: ${fault}`);
      count(this.counts, "histories");
    };
    return (await read().catch(codeOf)) === undefined;
  }

  async #countTokens(client: SimulatedClient): Promise<void> {
    const { ensemble } = client;
    const selector = { prefix: tokenPrefix };
    while (
      (await ensemble.create(`${tokenPrefix}0`, "token").then(() => "PRECONDITION_FAILED", codeOf)) !==
      "PRECONDITION_FAILED"
    )
      await pause(client, 200);
    const move = async (to: number): Promise<void> => {
      const [token] = await ensemble.list(selector).toArray();
      if (token !== undefined)
        await ensemble
          .atomic()
          .check(token.key, token.version)
          .delete(token.key)
          .put(`${tokenPrefix}${to}`, "token")
          .commit();
    };
    const check = async (): Promise<void> => {
      const found = await ensemble.count(selector);
      if (found !== 1) this.#stage.found("lists", `count finds ${found} tokens`);
      count(this.counts, "counts");
    };
    for (let turn = 1; ; turn += 1) {
      const moved = move(turn).catch(codeOf);
      await pause(client, turn % 7);
      await Promise.all([moved, check().catch(codeOf), pause(client, 300)]);
    }
  }

  async #compare(client: SimulatedClient): Promise<void> {
    const versions = new Map<string, string>();
    for await (const event of client.ensemble.watch({ prefix: revisedPrefix }, { previous: true })) {
      if (event.type === "reset") versions.clear();
      if (event.type !== "put" && event.type !== "delete") continue;
      const key = event.type === "put" ? event.entry.key : event.key;
      if (event.previous?.version !== versions.get(key))
        this.#stage.found("watches", `${key} was at ${versions.get(key)}, and not at ${event.previous?.version}`);
      if (event.type === "put") versions.set(key, event.entry.version);
      else versions.delete(key);
      count(this.counts, "previous");
    }
  }
}
