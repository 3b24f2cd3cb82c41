/** The client's side of a transaction's claim (../claims.ts): it asks for the transaction's turn, and tells the leader when the claim has ended. */
import type { Contender } from "#protocol/operations/commit";
import type { EnsembleName } from "#protocol/identifiers";
import type { CallOptions } from "../../../types/public-types.ts";
import { type CommitOutcome, sendCommit, type TransactionPorts } from "./commit.ts";

/** How long the client tries to end a claim. If it fails, the claim runs out by itself. */
const endTimeoutMs = 1000;

export class TransactionClaim {
  readonly #ensemble: EnsembleName;
  readonly #ports: TransactionPorts;
  readonly #id: string;
  /** A key of the last attempt that was sent, or null if the leader has no claim. */
  #key: string | null = null;
  #ending: Promise<void> | undefined;

  constructor(ensemble: EnsembleName, ports: TransactionPorts, id: string) {
    this.#ensemble = ensemble;
    this.#ports = ports;
    this.#id = id;
  }

  /** Notes that an attempt with this key is sent. The leader may refuse it and make a claim, even if the client never gets that response. */
  expect(key: string): void {
    this.#key = key;
    this.#ports.claims.add(this.end);
  }

  /** Notes that the leader has no claim in force. */
  forget(): void {
    this.#key = null;
    this.#ports.claims.delete(this.end);
  }

  ask(options: CallOptions): Promise<CommitOutcome> {
    return this.#send("ask", options);
  }

  readonly end = (): Promise<void> => {
    const forget = (): void => this.forget();
    this.#ending ??= this.#send("end", { timeoutMs: endTimeoutMs }).then(forget, forget);
    return this.#ending;
  };

  async #send(step: Contender["step"], options: CallOptions): Promise<CommitOutcome> {
    if (this.#key === null) return { versions: [] };
    const contender = { id: this.#id, attemptMs: 0, step };
    const checks = [{ key: this.#key, version: "" }];
    return sendCommit(this.#ensemble, this.#ports, { checks, writes: [], contender }, options);
  }
}
