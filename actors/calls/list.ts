/** Lists the actors of a kind as snapshots: all of them or those with a term, whole or in pages. */
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { QuorateError } from "#common/errors";
import { formatArgument } from "#services/rpc/arguments";
import { describeActor, hasCode, isJobFailure, NewerActorError } from "../errors.ts";
import type { Runtime } from "../runtime.ts";
import { termsOf } from "../step/terms.ts";
import { statePaths, type StateValue, unlessExpired } from "../storage/actor-record.ts";
import { type Address, idOf } from "../storage/keys.ts";
import type { Listed } from "../storage/records.ts";
import type { DurableKind } from "../types.ts";
import { actorsWithTerm, allActors, type Hit } from "./search.ts";

type List = DurableKind<AnyStateMachine>["list"];
export type Selector = NonNullable<Parameters<List>[0]>;
type OnSkipped = (error: unknown, address: Address) => void;

export class Lists {
  readonly #runtime: Runtime;
  readonly #report: OnSkipped;
  /** A reading of all actors has found the terms of this code, and each later step maintains them (A11). */
  #isIndexCurrent = false;

  constructor(runtime: Runtime, report: OnSkipped) {
    this.#runtime = runtime;
    this.#report = report;
  }

  open(selector: Selector): ReturnType<List> {
    let { cursor } = selector;
    const actors = this.#read(selector, (position) => (cursor = position));
    return Object.defineProperty(actors, "cursor", { get: () => cursor });
  }

  async *#read(
    selector: Selector,
    moveTo: (cursor: string | null) => void,
  ): AsyncGenerator<{ id: string; snapshot: AnyMachineSnapshot }> {
    const { index, limit, signal } = selector;
    const { version } = this.#runtime.code;
    const onSkipped: OnSkipped = (error, address) => {
      if (selector.strict === true) throw error;
      this.#report(error, address);
    };
    let misfit: Error | undefined;
    let hasOthers = typeof selector.cursor === "string";
    let count = 0;
    for await (const hit of await this.#candidates(selector, onSkipped)) {
      if (signal?.aborted === true) throw new QuorateError("CANCELLED", "the list of actors was cancelled");
      if (count === limit) return;
      let snapshot: AnyMachineSnapshot | undefined;
      try {
        snapshot = this.#selected(hit, selector);
        hasOthers = true;
      } catch (error) {
        // Newer code can add a state without raising the version.
        if (!hasCode(error, "ACTOR_MISMATCH") || hit.record.version < version) throw error;
        if (hit.record.version === version) misfit = error;
        else hasOthers = true;
        onSkipped(error, hit.address);
      }
      moveTo(hit.cursor);
      if (snapshot === undefined) continue;
      count += 1;
      yield { id: idOf(hit.address), snapshot };
    }
    // If no actor fits, the machine is the wrong one, and an empty list would hide that.
    if (misfit !== undefined && !hasOthers && index === undefined) throw misfit;
    moveTo(null);
  }

  async #candidates({ index, strict, cursor, signal }: Selector, onNewer: OnSkipped): Promise<AsyncIterable<Hit>> {
    const { records, code } = this.#runtime;
    const search = { cursor: cursor ?? undefined, next: () => ({ signal }), onNewer };
    if (index === undefined) return allActors(records, search);
    if (strict === true && !this.#isIndexCurrent) await this.#checkIndex(index, signal);
    return actorsWithTerm(records, index, { ...search, hasIndex: code.index !== undefined && strict !== true });
  }

  /** Returns the snapshot of an actor, if the selector takes it. */
  #selected({ address, record }: Listed, { state, status, strict, index }: Selector): AnyMachineSnapshot | undefined {
    const { code, now } = this.#runtime;
    const isInState = (value: StateValue): boolean => state === undefined || statePaths(value).includes(state);
    if (unlessExpired(record, now) === undefined || (status !== undefined && record.status !== status))
      return undefined;
    // Only `migrate` can put an actor into another state than the stored one. But that one may have been renamed.
    if (strict !== true && record.version >= code.version && !isInState(record.value)) return undefined;
    const { snapshot } = this.#runtime.open(address, record);
    if (!isInState(snapshot.value as StateValue)) return undefined;
    if (strict !== true || index === undefined) return snapshot;
    return termsOf(code, address, record, snapshot)?.includes(index) === false ? undefined : snapshot;
  }

  /** @throws QuorateError INVALID_ARGUMENT or ACTOR_MISMATCH if a search for the term could miss an actor. */
  async #checkIndex(term: string, signal: AbortSignal | undefined): Promise<void> {
    const { records, now } = this.#runtime;
    let isCurrent = true;
    for await (const hit of allActors(records, { next: () => ({ signal }), onNewer: () => undefined })) {
      if (unlessExpired(hit.record, now) === undefined) continue;
      const stored = hit.record.terms;
      const missing = (this.#currentTerms(hit) ?? stored ?? [term]).filter((one) => stored?.includes(one) !== true);
      isCurrent &&= missing.length === 0;
      if (!missing.includes(term)) continue;
      const why = stored === undefined ? "is not indexed" : "is indexed under the terms of other code";
      throw new QuorateError(
        stored === undefined ? "INVALID_ARGUMENT" : "ACTOR_MISMATCH",
        `${describeActor(hit.address)} ${why}, so a search for ${formatArgument(term)} would miss it: call migrateAll in a process with the option index`,
      );
    }
    this.#isIndexCurrent = isCurrent;
  }

  /** Returns undefined if this process cannot compute them. One such actor must not fail the searches for all terms. */
  #currentTerms({ address, record }: Listed): readonly string[] | undefined {
    const { code } = this.#runtime;
    try {
      return code.index && termsOf(code, address, record, this.#runtime.open(address, record).snapshot);
    } catch (error) {
      if (isJobFailure(error) || error instanceof NewerActorError) return undefined;
      throw error;
    }
  }
}
