/**
 * Tracks which data directory holds each node's name, for ensembles with fixed members (PROTOCOL R33). Nodes store this
 * table, and merge it through `hello`. See docs/internals/decisions/0016-identity.md, "Fixed members".
 *
 * The first directory that is seen under a name has generation 1. Any other one claims the next generation before it
 * takes part. So if A is replaced by B and then returns, it finds B with generation 2, and has to claim generation 3.
 */
import type { NodeName } from "#protocol/identifiers";
import type { Hello, NamedDirectory } from "#protocol/messages";
import type { Log } from "#protocol/ports";
import type { NameHistory } from "../../consensus/succession/succession.ts";
import type { Outbox } from "../../runtime/outbox.ts";
import type { Handshake } from "./handshake.ts";
import type { NodeRecord, StoredNames } from "./node-record.ts";

export interface DirectoriesPorts {
  readonly node: NodeName;
  readonly log: Log;
  readonly record: NodeRecord;
  readonly handshake: Handshake;
  outbox(): Outbox | null;
  /** Called when another node has reported a directory that holds this node's name. */
  displaced(): void;
}

/** The maximum number of names, which is what a hello can carry. */
const maxNames = 1024;
/** The instance of a lost directory that no node can name. */
const unknownInstance = "unknown";

export class Directories implements NameHistory {
  readonly #ports: DirectoriesPorts;
  readonly #holders = new Map<NodeName, NamedDirectory>();
  #unnamed = new Set<string>();
  #settled = new Set<string>();
  #durable: StoredNames | null = null;
  #isSaved = true;

  constructor(ports: DirectoriesPorts) {
    this.#ports = ports;
  }

  /** The table as a hello carries it. Only durable entries are sent, so a hello proves that its sender keeps a claim. */
  get announced(): Pick<Hello, "directories" | "knowsAllNames"> {
    return { directories: this.#durable?.holders ?? [], knowsAllNames: this.#durable?.unnamed.length === 0 };
  }

  /** Reads the table from the node record. After a failure of the store, the table in memory is the newer one. */
  load(): void {
    const isFirst = this.#durable === null;
    this.#durable = this.#ports.record.names;
    this.#isSaved = isFirst;
    if (!isFirst) return;
    for (const holder of this.#durable.holders) this.#holders.set(holder.node, holder);
    this.#unnamed = new Set(this.#durable.unnamed);
    this.#settled = new Set(this.#durable.settled);
  }

  /** Saves the table if it has changed. While the store is closed, that is left to the next call. */
  save(): void {
    const { record, handshake } = this.#ports;
    const outbox = this.#ports.outbox();
    if (this.#isSaved || outbox === null) return;
    this.#isSaved = true;
    const names = { holders: [...this.#holders.values()], unnamed: [...this.#unnamed], settled: [...this.#settled] };
    record.saveNames(names);
    outbox.whenDurable(() => {
      const before = this.#durable?.holders ?? [];
      this.#durable = names;
      if (names.holders.some((one) => one.generation > 1 && !before.includes(one))) handshake.announce(false);
    });
  }

  /** Merges the hello of a running node. */
  met(sender: NodeName, { instance, directories }: Hello): void {
    const { node, record, log, displaced } = this.#ports;
    const before = this.#holders.get(node);
    for (const directory of [...(directories ?? []), { node: sender, instance, generation: 1 }]) this.#merge(directory);
    this.save();
    if (this.#holders.get(node) !== before && this.#isDisplaced) {
      const mayHaveReturned = (this.#holders.get(node)?.generation ?? 0) > 1;
      const risk = " One that returns after longer than ringTombstoneMs can bring deleted keys of the ring back";
      const question = `${node} has run on another data directory, as ${sender} reports. Is the right one mounted?`;
      log.write("warn", mayHaveReturned ? question + risk : question);
      displaced();
    }
    const isReplaced = this.#holders.get(sender)?.instance !== instance && record.lastStartOf(instance) === undefined;
    if (directories === null && isReplaced)
      log.write(
        "warn",
        `${sender} has a new data directory, and runs a release that does not notice that. Acknowledged writes may be lost`,
      );
  }

  /** Whether another directory holds this node's name. */
  get #isDisplaced(): boolean {
    const holder = this.#holders.get(this.#ports.node);
    return holder !== undefined && holder.instance !== this.#ports.record.instance;
  }

  isOutdated(part: string, hasRecord = this.#settled.has(part)): boolean {
    const generation = this.#holders.get(this.#ports.node)?.generation ?? 0;
    const lastOther = this.#isDisplaced ? generation : generation - 1;
    // A record is not outdated by generation 1, because no directory with a record has run before that one.
    return hasRecord ? lastOther > 1 && !this.#settled.has(part) : lastOther > 0;
  }

  assumeLost(): void {
    if (this.isOutdated("", false)) return;
    this.#hold({ node: this.#ports.node, instance: unknownInstance, generation: 1 });
    this.save();
  }

  claim(): void {
    const { node, record } = this.#ports;
    if (!this.#isDisplaced) return;
    this.#hold({ node, instance: record.instance, generation: (this.#holders.get(node)?.generation ?? 0) + 1 });
    this.save();
  }

  keepsClaim(witness: NodeName): boolean {
    const { node, handshake } = this.#ports;
    const hello = handshake.lastHelloOf(witness);
    if (hello === undefined) return false;
    const own = this.#holders.get(node);
    const kept = hello.directories?.find((one) => one.node === node);
    if (kept?.instance === own?.instance && kept?.generation === own?.generation) return true;
    handshake.greet(witness);
    return false;
  }

  knowsAllNames(node: NodeName): boolean | undefined {
    return this.#ports.handshake.lastHelloOf(node)?.knowsAllNames;
  }

  settle(part: string): void {
    this.#settled.add(part);
    this.#isSaved = false;
    this.save();
  }

  #merge(directory: NamedDirectory): void {
    if (this.#unnamed.delete(directory.instance)) this.#isSaved = false;
    // Generation 1 of this very directory is not stored, because it would hide another one that a later hello reports.
    if (directory.generation === 1 && directory.instance === this.#ports.record.instance) return;
    const holder = this.#holders.get(directory.node);
    if (holder === undefined ? this.#holders.size < maxNames : outranks(directory, holder)) this.#hold(directory);
  }

  #hold(directory: NamedDirectory): void {
    this.#holders.set(directory.node, directory);
    if (directory.node === this.#ports.node) this.#settled.clear();
    this.#isSaved = false;
  }
}

/** Claims are ordered like ballots. Generation 1 is no claim, so the directory that was seen first keeps it. */
function outranks(one: NamedDirectory, other: NamedDirectory): boolean {
  if (one.generation !== other.generation) return one.generation > other.generation;
  return one.generation > 1 && one.instance > other.instance;
}
