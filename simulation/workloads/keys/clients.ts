/** The clients of the workload `keys`. They run planned operations, and record the history. Every written value is unique. */
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import type { EnsembleClient, Entry } from "#services/types/public-types";
import type { RecordedOperation, OpKind, OperationOutcome } from "../../checkers/history.ts";
import { spareEnsemble, type Cluster, type SimulatedClient } from "../../cluster.ts";
import { ensembleOf, type PlannedOperation } from "./operations.ts";

export interface WorkloadCounts {
  readonly byKind: Record<OpKind, number>;
  readonly byOutcome: Record<OperationOutcome, number>;
}

const gaveUp = "the caller gave up";
/** The first id for reads from list pages, which is above the ids of all planned operations. */
const firstPageRead = 1e9;

/** Operations that one client may have open, on different keys. */
const openPerClient = 3;

/**
 * A write that fails with one of these codes may have taken effect, and such a read gives no information. All other
 * codes are definite refusals.
 */
const unknownCodes: ReadonlySet<string> = new Set(["UNKNOWN_OUTCOME", "CANCELLED"]);

export class KeyClients {
  readonly operations: RecordedOperation[] = [];
  readonly counts: WorkloadCounts = {
    byKind: { get: 0, put: 0, create: 0, update: 0, delete: 0, safeDelete: 0, modify: 0 },
    byOutcome: { ok: 0, absent: 0, failed: 0, never: 0, unknown: 0 },
  };
  /** Operations of the plan that were left out because their client still waited. */
  skipped = 0;
  readonly #cluster: Cluster;
  #clients: SimulatedClient[];
  /** The versions that each client has seen for each key, newest last. */
  readonly #versions = new Map<string, string[]>();
  #open = new Map<number, RecordedOperation>();
  #pageReads = 0;
  /** The suffix of all keys and clients. It changes with each restore or recovery, which ends the keys' histories. */
  #era = "";

  constructor(cluster: Cluster, clients: number) {
    this.#cluster = cluster;
    this.#clients = Array.from({ length: clients }, (_, index) => cluster.client(`c${index + 1}`));
  }

  schedule(plan: readonly PlannedOperation[]): void {
    for (const planned of plan) {
      this.#cluster.at(planned.atMs, () => {
        const client = this.#clients[planned.client] as SimulatedClient;
        if (client.clock.isAlive && this.#mayAsk(client, planned.key + this.#era)) this.perform(client, planned);
        else this.skipped += 1;
      });
    }
  }

  /** Kills the clients. Their open operations keep an unknown outcome. */
  stop(): void {
    for (const { clock } of this.#clients) clock.kill();
    this.operations.push(...this.#open.values());
    this.#open.clear();
  }

  /** Goes on with new clients on new keys. */
  resume(era: number): void {
    this.#era = `-${era}`;
    this.#clients = this.#clients.map((_, index) => this.#cluster.client(`c${index + 1}${this.#era}`));
  }

  /** Returns the ensemble or the shard that has a key. */
  holderOf(key: string): EnsembleName {
    return ensembleOf(key) === spareEnsemble ? spareEnsemble : this.#cluster.shardOf(key);
  }

  /** Returns the history. Operations that are still open have an unknown outcome. */
  history(): RecordedOperation[] {
    return [...this.operations, ...this.#open.values()];
  }

  /** Records one key of a list page as a read of that key. */
  read(client: string, key: string, invokedAt: number, entry: Entry<string> | undefined): void {
    this.#pageReads += 1;
    const plain = { kind: "get", value: "", expected: "" } as const;
    this.operations.push({
      id: firstPageRead + this.#pageReads,
      client,
      key,
      ...plain,
      invokedAt,
      returnedAt: this.#cluster.nowMs,
      outcome: entry === undefined ? "absent" : "ok",
      found: entry === undefined ? "" : ownPart(entry.value),
      version: entry?.version ?? "",
    });
  }

  /** Records the deletion and recreation of an ensemble as a delete of each of its keys. */
  emptied(ensemble: EnsembleName, keys: readonly string[], sinceMs: number): void {
    const returnedAt = this.#cluster.nowMs;
    const end = {
      client: "operator",
      kind: "delete",
      outcome: "ok",
      value: "",
      expected: "",
      found: "",
      version: "",
    } as const;
    for (const key of keys) {
      if (ensembleOf(key) !== ensemble) continue;
      this.operations.push({ id: -this.operations.length - 1, key, invokedAt: sinceMs, returnedAt, ...end });
    }
  }

  /** Whether no operation is open. */
  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Limits a client's open operations, because the linearizability search grows with their concurrency. */
  #mayAsk({ name }: SimulatedClient, key: string): boolean {
    let open = 0;
    for (const operation of this.#open.values()) {
      if (operation.client !== name) continue;
      if (operation.key === key) return false;
      open += 1;
    }
    return open < openPerClient;
  }

  /** Starts one operation. `done` receives its outcome. */
  perform(
    client: SimulatedClient,
    planned: PlannedOperation,
    done?: (outcome: OperationOutcome, error: unknown) => void,
  ): void {
    const kind = planned.kind;
    const key = planned.key + this.#era;
    const operation: RecordedOperation = {
      id: planned.id,
      client: client.name,
      key,
      kind,
      value: writes.has(kind) ? `${client.name}-${planned.id}` : "",
      expected: kind === "update" || kind === "safeDelete" ? this.#expected(client, planned) : "",
      invokedAt: this.#cluster.nowMs,
      returnedAt: Number.POSITIVE_INFINITY,
      outcome: "unknown",
      found: "",
      version: "",
    };
    this.counts.byKind[kind] += 1;
    this.#open.set(planned.id, operation);
    client.clock.enter(() => {
      const store = ensembleOf(key) === spareEnsemble ? client.api.ensemble<string>(spareEnsemble) : client.ensemble;
      call(store, operation, planned, client).then(
        (entry) => {
          const outcome = kind === "get" && entry === undefined ? "absent" : "ok";
          this.#ended(operation, outcome, entry);
          done?.(outcome, null);
        },
        (error: unknown) => {
          const outcome = this.#failed(operation, error);
          done?.(outcome, error);
        },
      );
    });
  }

  #expected(client: SimulatedClient, { key, stale }: PlannedOperation): string {
    const versions = this.#versions.get(`${client.name}/${key}${this.#era}`) ?? [];
    return versions.at(stale ? -3 : -1) ?? versions[0] ?? "0.0";
  }

  #failed(operation: RecordedOperation, error: unknown): OperationOutcome {
    const code = error instanceof QuorateError ? error.code : "";
    if (code === "") {
      const what = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.#cluster.violate({ judge: "crash", what: `${operation.client}: ${what}`, atMs: this.#cluster.nowMs });
    }
    const isUnknown = unknownCodes.has(code) || code === "";
    const outcome = code === "PRECONDITION_FAILED" ? "failed" : isUnknown ? "unknown" : "never";
    this.#ended(operation, outcome, undefined);
    return outcome;
  }

  #ended(operation: RecordedOperation, outcome: OperationOutcome, entry: Entry<string> | undefined): void {
    this.#open.delete(operation.id);
    const { hash, nowMs } = this.#cluster;
    const done: RecordedOperation = {
      ...operation,
      outcome,
      returnedAt: nowMs,
      found: foundIn(operation, entry),
      version: entry?.version ?? "",
    };
    this.operations.push(done);
    this.counts.byOutcome[outcome] += 1;
    hash.number(operation.id);
    hash.number(nowMs * 1000);
    hash.text(outcome);
    hash.text(done.version);
    if (entry === undefined) return;
    this.#remember(done, entry.version);
    if (operation.kind !== "get")
      this.#cluster.ledger.acknowledged(this.holderOf(operation.key), operation.key, entry.version);
  }

  #remember({ client, key }: RecordedOperation, version: string): void {
    const name = `${client}/${key}`;
    const versions = this.#versions.get(name) ?? [];
    if (versions.at(-1) !== version) versions.push(version);
    if (versions.length > 4) versions.shift();
    this.#versions.set(name, versions);
  }
}

/** The modifier of the workload. Its result has the new value and the replaced one, so that the checker sees both. */
function follow(before: unknown, value: unknown): string {
  return `${String(value)}<${typeof before === "string" ? ownPart(before) : ""}`;
}

function ownPart(value: string): string {
  return value.split("<", 1)[0] ?? "";
}

/** The name under which the nodes register `follow`. */
export const followName = "follow";
export const modifiers = { [followName]: follow };

/** Returns the value that a read has found, or that a modification has replaced. */
function foundIn({ kind }: RecordedOperation, entry: Entry<string> | undefined): string {
  if (entry === undefined) return "";
  if (kind === "get") return ownPart(entry.value);
  return kind === "modify" ? (entry.value.split("<")[1] ?? "") : "";
}

const writes: ReadonlySet<OpKind> = new Set(["put", "create", "update", "modify"]);

function call(
  ensemble: EnsembleClient<string>,
  operation: RecordedOperation,
  planned: PlannedOperation,
  client: SimulatedClient,
): Promise<Entry<string> | undefined> {
  const { kind, key, value, expected } = operation;
  const { timeoutMs, readRepair, abortAfterMs } = planned;
  let signal: AbortSignal | undefined;
  if (abortAfterMs > 0) {
    const controller = new AbortController();
    // The abort has a shared reason, because the default reason captures a stack trace each time.
    client.clock.setTimer(() => controller.abort(gaveUp), abortAfterMs);
    signal = controller.signal;
  }
  const options = { timeoutMs, ...(signal === undefined ? {} : { signal }) };
  switch (kind) {
    case "get":
      return ensemble.get(key, { readRepair, ...options });
    case "put":
      return ensemble.put(key, value, options);
    case "create":
      return ensemble.create(key, value, options);
    case "update":
      return ensemble.update(key, expected, value, options);
    case "modify":
      // Half of the modifications run in the client, and half at the leader.
      return operation.id % 2 === 0
        ? ensemble.modify(key, (before) => follow(before, value), options)
        : ensemble.modifyWith(key, followName, { argument: value }, options);
    case "delete":
      return ensemble.delete(key, options).then(() => undefined);
    case "safeDelete":
      return ensemble.safeDelete(key, expected, options).then(() => undefined);
  }
}
