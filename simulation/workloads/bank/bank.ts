/** The bank workload: tellers move money between accounts, and auditors read them all. The history must be strictly serializable. */
import { checkSerializable, type KeyValues } from "../../checkers/serializability.ts";
import type { Cluster, SimulatedClient } from "../../cluster.ts";
import { streamOf, type SeededRandom } from "../../random.ts";
import { Auditor } from "./auditor.ts";
import { codeOf, pause, skewWall } from "../stage.ts";
import { bankKeys, Books } from "./books.ts";
import { pay } from "./payer.ts";
import { Teller } from "./teller.ts";
import { losslessKinds } from "../../faults.ts";
import type { Workload, WorkloadKind } from "../workload.ts";

export const bank: WorkloadKind = {
  brings: [],
  tolerates: losslessKinds,
  create: ({ cluster, seed, setup, withinMs }) =>
    new Bank(cluster, { seed, tellers: setup.tellers ?? 0, untilMs: setup.endMs, withinMs }),
};

interface BankOptions {
  readonly seed: string | number;
  readonly tellers: number;
  /** The end of the faults. */
  readonly untilMs: number;
  /** After healing, each teller must commit, and then the mirror must catch up, within this time. */
  readonly withinMs: number;
}

class Bank implements Workload {
  readonly #cluster: Cluster;
  readonly #options: BankOptions;
  readonly #books: Books;
  readonly #tellers: readonly { readonly client: SimulatedClient; readonly teller: Teller }[];
  readonly #auditorClient: SimulatedClient;
  readonly #auditor: Auditor;
  /** Each promise resolves when a teller has ended its last random call. */
  readonly #shifts = new Map<Teller, Promise<void>>();

  constructor(cluster: Cluster, options: BankOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#books = new Books(cluster);
    this.#tellers = Array.from({ length: options.tellers }, (_, index) => {
      const client = cluster.client(`t${index + 1}`);
      skewWall(client, options.seed);
      return { client, teller: new Teller(client, this.#books, this.#random(client.name)) };
    });
    this.#auditorClient = cluster.client("auditor");
    this.#auditor = new Auditor(this.#auditorClient, this.#books, this.#random("auditor"));
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#books.counts;
  }

  begin(): void {
    const { untilMs } = this.#options;
    const meanPauseMs = this.#random("pace").pick([40, 100, 200]);
    for (const { client, teller } of this.#tellers)
      this.#books.run(client, () => {
        const shift = teller.work(untilMs, meanPauseMs);
        this.#shifts.set(teller, shift);
        return shift;
      });
    for (const name of ["payer1", "payer2"]) {
      const client = this.#cluster.client(name);
      skewWall(client, this.#options.seed);
      this.#books.run(client, () => pay(client, this.#books, this.#random(name), untilMs));
    }
    this.#books.run(this.#auditorClient, () => this.#auditor.audit(untilMs));
    this.#books.run(this.#auditorClient, () => this.#auditor.mirror(untilMs));
    this.#books.run(this.#auditorClient, () => this.#auditor.watch());
  }

  /** Runs after healing: all tellers must get a transaction through at the same time (X7), and the mirror must reach the final state. */
  async finish(): Promise<void> {
    const { withinMs } = this.#options;
    // The timeout grows with the bound, because a commit waits for several fsyncs of a slow disk.
    const timeoutMs = withinMs / 10;
    const waiting = new Set(this.#tellers.map(({ client }) => client.name));
    for (const { client, teller } of this.#tellers)
      this.#books.run(client, async () => {
        await this.#shifts.get(teller);
        while (!(await teller.transact({ timeoutMs }))) await pause(client, 100);
        waiting.delete(client.name);
      });
    await this.#cluster.runUntil(this.#cluster.nowMs + withinMs, () => waiting.size === 0);
    if (waiting.size > 0)
      return this.#books.found("progress", `${withinMs} ms after healing, ${[...waiting].join(", ")} could not commit`);
    let isMirrored = false;
    let latest: KeyValues | string = "";
    this.#books.run(this.#auditorClient, async () => {
      // The keys are read again each time, because a note may expire.
      for (; !isMirrored; await pause(this.#auditorClient, 200)) {
        const values = (latest = await this.#auditor.readAll(timeoutMs).catch(codeOf));
        const { mirrored } = this.#auditor;
        isMirrored = typeof values !== "string" && bankKeys.every((key) => mirrored?.get(key) === values.get(key));
      }
    });
    await this.#cluster.runUntil(this.#cluster.nowMs + withinMs, () => isMirrored);
    if (isMirrored) return undefined;
    const [shown, read] = [this.#auditor.mirrored ?? "nothing", latest].map((values) =>
      typeof values === "string" ? values : JSON.stringify([...values]),
    );
    return this.#books.found("watches", `${withinMs} ms after healing, the mirror has ${shown}, but a read ${read}`);
  }

  judge(): number {
    const verdict = checkSerializable(this.#books.history);
    if (verdict.kind === "violated")
      this.#cluster.violate({ judge: "serializability", what: verdict.what, atMs: verdict.atMs });
    return verdict.kind === "undecided" ? 1 : 0;
  }

  #random(name: string): SeededRandom {
    return streamOf(this.#options.seed, `bank/${name}`);
  }
}
