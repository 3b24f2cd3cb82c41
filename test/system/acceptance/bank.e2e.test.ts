// @module-tag repeats
/** Rules X1, X5 and X7 of docs/reference/GUARANTEES.md over real processes: transfers conserve money while leaders and clients get SIGKILL. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { EnsembleClient, Entry } from "#services/types/public-types";
import { decodeValue } from "#services/rpc/values/values";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";
import { sized } from "#test/support/short-run";
import { type SourceChild, spawnSource } from "#test/support/source-child";
import { accounts, isTransient } from "./bank-clients.ts";

const rounds = sized(1, 20);
const clients = Array.from({ length: 16 }, (_, n) => `c${n}`);
const clientsPerProcess = sized(8, 2);
/** The longest pause between two transfers of a client. It only limits the CPU time of the short run. */
const pauseMs = sized(300, 0);
const openingBalance = 100;

test.skipIf(findNatsServer() === undefined)(
  `16 clients transfer between 10 accounts while leaders and clients are killed: each snapshot, backup and mirror has the sum`,
  async () => {
    const cluster = await ProcessCluster.start();
    onTestFinished(() => cluster.stop());
    const client = await cluster.client(60_000);
    const store = client.ensemble<number>("demo");
    await retried(() => accounts.reduce((commit, key) => commit.put(key, openingBalance), store.atomic()).commit());

    const audit = new Audit();
    const mirror = await store.mirror();
    mirror.onChange(() => audit.check("mirror", mirror.entries()));
    const tellers = new Tellers(cluster);
    onTestFinished(() => tellers.stop());
    // The test reads snapshots whenever it waits for transfers.
    const auditUntil = (what: string, isReached: () => boolean) =>
      eventually(what, async () => {
        audit.check("snapshot", (await retried(() => store.snapshot())).entries);
        expect([...audit.faults, ...tellers.faults]).toEqual([]);
        return isReached();
      });

    for (let round = 0; round < rounds; round += 1) {
      await auditUntil("each client has transferred", tellers.nextTransferOfEach());
      const leader = await cluster.leader();
      // An acknowledged commit has its record on a quorum, while its keys are still being replicated.
      await tellers.nextAcknowledgement();
      await Promise.all([cluster.kill(leader), tellers.replaceProcess(round)]);
      await Promise.all([
        backUp(cluster).then((entries) => audit.check("backup", entries)),
        readNewMirror(store).then((entries) => audit.check("new mirror", entries)),
        auditUntil("each client has transferred after the kill", tellers.nextTransferOfEach()),
      ]);
      if (round === rounds - 1) break;
      cluster.startNode(leader);
      await cluster.allInPlace();
    }
    await tellers.stop();

    const entries = await eventually("the mirror equals a snapshot", async () => {
      const snapshot = await retried(() => store.snapshot());
      return snapshot.entries.every(({ key, version }) => mirror.get(key)?.version === version) && snapshot.entries;
    });
    audit.check("snapshot", entries);
    const lost = clients.filter((name) => !(mirror.get(`transfers/${name}`)!.value >= tellers.counts.get(name)!));
    console.log("transfers:", tellers.acknowledged, "checked:", audit.counts);
    expect([...audit.faults, ...tellers.faults, ...lost, ...cluster.crashed]).toEqual([]);
    expect(audit.counts["mirror"]).toBeGreaterThan(clients.length);
  },
  rounds * 120_000 + 300_000,
);

type Balance = Pick<Entry<number>, "key" | "value">;

/** Checks views of the accounts, and counts them by their source. */
class Audit {
  readonly faults: string[] = [];
  readonly counts: Record<string, number> = {};

  check(source: string, entries: Iterable<Balance>): void {
    const balances = [...entries].filter(({ key }) => accounts.includes(key)).map(({ value }) => value);
    const sum = balances.reduce((total, balance) => total + balance, 0);
    this.counts[source] = (this.counts[source] ?? 0) + 1;
    if (balances.length !== accounts.length || sum !== accounts.length * openingBalance || Math.min(...balances) < 0)
      this.faults.push(`a ${source} has the sum ${sum}: ${balances.join(" ")}`);
  }
}

/** The processes of the 16 clients, and the transfers that they report. */
class Tellers {
  readonly faults: string[] = [];
  /** For each client, the count of transfers in its last acknowledged commit. */
  readonly counts = new Map<string, number>();
  acknowledged = 0;
  readonly #cluster: ProcessCluster;
  readonly #children: SourceChild[];
  #onAcknowledgement = (): void => undefined;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
    this.#children = Array.from({ length: clients.length / clientsPerProcess }, (_, index) => this.#spawn(index));
  }

  /** Returns a condition that holds once each client has had a transfer acknowledged after this call. */
  nextTransferOfEach(): () => boolean {
    const before = new Map(this.counts);
    return () => clients.every((name) => this.counts.get(name) !== before.get(name));
  }

  nextAcknowledgement(): Promise<void> {
    return new Promise((resolve) => (this.#onAcknowledgement = resolve));
  }

  async replaceProcess(round: number): Promise<void> {
    const index = round % this.#children.length;
    await kill(this.#children[index]!);
    this.#children[index] = this.#spawn(index);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map(kill));
  }

  #spawn(index: number): SourceChild {
    const names = clients.slice(index * clientsPerProcess, (index + 1) * clientsPerProcess);
    const args = [this.#cluster.url, this.#cluster.name, String(pauseMs), ...names];
    const child = spawnSource(join(import.meta.dirname, "bank-clients.ts"), "runClients", args, (line) => {
      const [name = "", count] = line.split(" ");
      if (!(Number(count) > (this.counts.get(name) ?? 0))) this.faults.push(`a transfer was lost before "${line}"`);
      this.counts.set(name, Number(count));
      this.acknowledged += 1;
      this.#onAcknowledgement();
    });
    void child.ended.then((end) => end === "SIGKILL" || this.faults.push(`a client process ended with ${end}`));
    return child;
  }
}

async function kill(child: SourceChild): Promise<void> {
  child.process.kill("SIGKILL");
  await child.ended;
}

function retried<T>(call: () => Promise<T>): Promise<T> {
  return eventually("a call succeeds", () =>
    call().catch((error) => {
      if (!isTransient(error)) throw error;
      return undefined;
    }),
  );
}

async function readNewMirror(store: EnsembleClient<number>): Promise<Balance[]> {
  const mirror = await retried(() => store.mirror());
  const entries = [...mirror.entries()];
  await mirror[Symbol.asyncDispose]();
  return entries;
}

async function backUp(cluster: ProcessCluster): Promise<Balance[]> {
  const file = join(cluster.directory, "demo.backup");
  expect(await cluster.run("backup", "demo", "--out", file)).toMatchObject({ code: 0, stderr: "" });
  const lines = readFileSync(file, "utf8").trimEnd().split("\n");
  return lines
    .map((line) => JSON.parse(line))
    .filter((line) => "key" in line)
    .map(({ key, value }) => ({ key, value: decodeValue(Buffer.from(value, "base64"), key) as number }));
}
