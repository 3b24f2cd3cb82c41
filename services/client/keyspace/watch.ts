/**
 * `keyspace.watch`: one watch in each shard, read in turns. An event stays in its shard's queue until the reader asks
 * for it, so the shards' cursors together are always the reader's position.
 */
import { invariant } from "#common/errors";
import { onAbort } from "#common/waits";
import { rangeOf } from "../../features/lists/client/selector.ts";
import { firstKeyspaceCursor, shardSeparator, splitKeyspaceCursor } from "../../features/watches/client/cursors.ts";
import type { ClientWatchPorts } from "../../features/watches/client/subscription.ts";
import { checkWatchOptions, OpenWatch } from "../../features/watches/client/watch.ts";
import { maxTimeoutMs } from "../../rpc/arguments.ts";
import type { Selector, Watch, WatchEvent, WatchOptions } from "../../types/public-types.ts";
import type { Directory, Shards } from "./directory.ts";

export interface KeyspaceWatchPorts extends ClientWatchPorts {
  readonly directory: Directory;
}

interface Part<T> {
  readonly index: number;
  readonly watch: OpenWatch<T>;
  readonly wake: () => void;
  isSynced: boolean;
  /** Whether the reader may hold entries of this shard, which a `reset` makes it discard. */
  hasDelivered: boolean;
}

/** The cursors of shards without events advance too. An event takes them up at most this often, because there are many. */
const refreshMs = 1000;

export class MergedWatch<T> implements Watch<T> {
  readonly #keyspace: string;
  readonly #selector: Selector;
  readonly #options: Pick<WatchOptions, "values" | "changes">;
  readonly #ports: KeyspaceWatchPorts;
  readonly #stop = new AbortController();
  readonly #removeAbortListener: () => void;
  readonly #firstCursor: string;
  #shards: Shards = [];
  #parts: Part<T>[] = [];
  /** The parts that may have an event, in the order in which they are read. */
  readonly #ready = new Set<Part<T>>();
  /**
   * The shards' cursors are the leaves of this binary tree, and each other node joins its children. So an event costs
   * a few concatenations, which V8 does without copying, however many shards there are.
   */
  #cursors: string[] = [];
  #refreshedAtMs = 0;
  #unsynced = 0;
  #owesReset = false;
  #error: Error | null = null;
  #wake: () => void = () => undefined;

  constructor(keyspace: string, selector: Selector | undefined, options: WatchOptions, ports: KeyspaceWatchPorts) {
    const { from, values, changes, signal } = checkWatchOptions(options);
    const range = rangeOf(selector);
    this.#keyspace = keyspace;
    this.#selector = { ...selector };
    this.#options = { values, changes };
    this.#ports = ports;
    const given = typeof from === "object" ? splitKeyspaceCursor(from.cursor, keyspace, range) : undefined;
    this.#firstCursor = typeof from === "object" ? from.cursor : firstKeyspaceCursor(keyspace, range);
    this.#removeAbortListener = onAbort(signal, () => void this.close());
    const start = (shards: Shards): void => {
      if (this.#stop.signal.aborted) return;
      this.#shards = shards;
      this.#owesReset = given !== undefined && given.length !== shards.length;
      const fromOf = (at: number) =>
        given === undefined ? from : this.#owesReset ? "all" : { cursor: given[at] as string };
      this.#parts = shards.map((_, at) => this.#openPart(at, fromOf(at)));
      this.#unsynced = shards.length;
      this.#wake();
    };
    ports.directory
      .current(keyspace, { timeoutMs: maxTimeoutMs, signal: this.#stop.signal })
      .then(start)
      .catch((error: unknown) => this.#fail(error as Error));
  }

  get cursor(): string {
    // Until the reader has got `reset`, the new watches' cursors would let it keep its old entries.
    if (this.#parts.length === 0 || this.#owesReset) return this.#firstCursor;
    this.#refresh();
    return this.#joined();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent<T>, void> {
    try {
      for (;;) {
        const event = this.#next();
        if (event !== undefined) yield event;
        else if (this.#error !== null) throw this.#error;
        else if (this.#stop.signal.aborted) return;
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } catch (error) {
      this.#ports.directory.forget(this.#keyspace, error);
      throw error;
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    this.#stop.abort();
    this.#removeAbortListener();
    this.#wake();
    await Promise.all(this.#parts.map(({ watch }) => watch.close()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #fail(error: Error): void {
    if (!this.#stop.signal.aborted) this.#error = error;
    this.#wake();
  }

  #openPart(index: number, from: NonNullable<WatchOptions["from"]>): Part<T> {
    const watch = new OpenWatch<T>(
      this.#shards[index] as string,
      this.#selector,
      { ...this.#options, from },
      this.#ports,
    );
    const wake = (): void => {
      if (this.#parts[index] === part) this.#ready.add(part);
      this.#wake();
    };
    const part: Part<T> = { index, watch, wake, isSynced: false, hasDelivered: from !== "all" };
    this.#ready.add(part);
    return part;
  }

  /** Returns the next event, or undefined if no shard has one now. @throws the error that has ended a shard's watch. */
  #next(): WatchEvent<T> | undefined {
    if (this.#owesReset) {
      this.#owesReset = false;
      return { type: "reset", cursor: this.cursor };
    }
    // A part that has an event is added again at the end, and this loop reaches it there.
    for (const part of this.#ready) {
      this.#ready.delete(part);
      const event = part.watch.poll(part.wake);
      if (event === undefined || event === "closed") continue;
      this.#ready.add(part);
      if (event.type === "put" || event.type === "delete") {
        part.hasDelivered = true;
        return { ...event, cursor: this.#cursorAfter(part) };
      }
      if (event.type === "reset" && this.#reset(part)) return { type: "reset", cursor: this.cursor };
      if (event.type === "reset" || part.isSynced) continue;
      part.isSynced = true;
      this.#unsynced -= 1;
      invariant(this.#unsynced >= 0, "each shard is counted as synced once");
      if (this.#unsynced === 0) return { type: "synced", cursor: this.cursor };
    }
    return undefined;
  }

  /**
   * A `reset` makes the reader discard the entries of all shards, so the others start over too.
   * @returns false if the reader holds nothing of this shard and still waits for `synced`, so that it needs no `reset`.
   */
  #reset(cause: Part<T>): boolean {
    const isNeeded = cause.hasDelivered || this.#unsynced === 0;
    for (const part of isNeeded ? this.#parts : []) {
      if (part === cause || !part.hasDelivered) continue;
      // The new watch opens first, so that it keeps the old one's registration at the leader.
      this.#parts[part.index] = this.#openPart(part.index, "all");
      this.#ready.delete(part);
      void part.watch.close();
    }
    // The reader can take queued events after `close`.
    if (this.#stop.signal.aborted) void this.close();
    cause.isSynced = false;
    cause.hasDelivered = false;
    this.#unsynced = this.#parts.filter(({ isSynced }) => !isSynced).length;
    return isNeeded;
  }

  #cursorAfter(part: Part<T>): string {
    if (this.#cursors.length === 0 || this.#ports.clock.now() - this.#refreshedAtMs > refreshMs) this.#refresh();
    else this.#setCursor(part);
    return this.#joined();
  }

  #refresh(): void {
    if (this.#cursors.length === 0)
      this.#cursors = Array.from({ length: 2 ** (33 - Math.clz32(this.#parts.length - 1)) }, () => "");
    for (const part of this.#parts) this.#setCursor(part);
    this.#refreshedAtMs = this.#ports.clock.now();
  }

  #setCursor({ index, watch }: Part<T>): void {
    const tree = this.#cursors;
    let at = tree.length / 2 + index;
    const leaf = shardSeparator + watch.cursor;
    if (tree[at] === leaf) return;
    tree[at] = leaf;
    for (at >>= 1; at > 0; at >>= 1) tree[at] = (tree[2 * at] as string) + (tree[2 * at + 1] as string);
  }

  #joined(): string {
    return String(this.#parts.length) + (this.#cursors[1] as string);
  }
}
