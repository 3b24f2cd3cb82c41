/** Keeps when each node fell silent, and whether the cluster had removed it. */
import type { StreamEntry } from "../history/stream.ts";
import type { Election, NodeLoss } from "./chronicle-view.ts";

export interface KeptLoss {
  readonly node: string;
  readonly serial: number;
  readonly time: number;
  /** The serial of the node's last record before it. */
  readonly heardSerial: number;
  /** The serial at which the node was back. */
  until?: number;
  isRemoved: boolean;
}

const maxLosses = 500;

export class NodeLosses {
  /** Counts the changes. */
  revision = 0;
  all: KeptLoss[] = [];
  /** The last entry of each node that is heard. */
  readonly #heard = new Map<string, StreamEntry>();
  #removed: readonly string[] = [];
  #lapseSerial = 0;

  take(entry: StreamEntry): void {
    if (entry.what === "record") this.#heard.set(entry.record.node, entry);
    if (entry.what === "note" && entry.kind === "lapse") this.#lapseSerial = entry.serial;
    if (entry.what !== "node") return;
    const {
      serial,
      node: { node, state },
    } = entry;
    for (const loss of this.all) if (loss.node === node) loss.until ??= serial;
    const heard = this.#heard.get(node) ?? { serial: 0, time: entry.time };
    // A node that went while nobody watched must not pass for newer than what the others report of that time.
    const { time } = heard.serial < this.#lapseSerial ? heard : entry;
    const loss = { node, serial, time, heardSerial: heard.serial, isRemoved: this.#removed.includes(node) };
    if (state === "gone") this.all = [...this.all, loss].slice(-maxLosses);
    else this.#heard.set(node, entry);
    this.revision += 1;
  }

  /** Takes the nodes that a manager knows as removed. */
  takeRemoved(nodes: readonly string[]): void {
    this.#removed = nodes;
    for (const loss of this.all) {
      if (loss.isRemoved || loss.until !== undefined || !nodes.includes(loss.node)) continue;
      loss.isRemoved = true;
      this.revision += 1;
    }
  }

  /** Returns the last loss of a node that is still silent, unless it is the known cause of an election. */
  last(upTo: number, elections: readonly Election[]): NodeLoss | undefined {
    const isTold = ({ node, heardSerial, isRemoved }: KeptLoss): boolean =>
      !isRemoved &&
      elections.some(({ previous, leader, serial }) => previous === node && leader !== node && serial > heardSerial);
    const open = this.all.filter((loss) => loss.serial <= upTo && (loss.until === undefined || loss.until > upTo));
    return open.sort((a, b) => a.time - b.time).findLast((loss) => !isTold(loss));
  }
}
