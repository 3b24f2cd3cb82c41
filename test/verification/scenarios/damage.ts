/** What disks do to a story: damage as it is written, and what a key's copies are worth. */
import { ensembleName } from "#simulation/cluster";
import type { Entry } from "#services/types/public-types";
import type { Story, SerialClient } from "./story.ts";

/**
 * From now on, whenever the key is written, that disk spoils one shard of the chunk of the stored index that has its row.
 * @returns what ends it.
 */
export function rotLeafAsWritten(s: Story, node: string, key: string): () => void {
  return asWritten(s, node, key, () => s.cluster.host(node).disk.rotLeaf(ensembleName, key));
}

/** The same, of the object. */
export function rotObjectAsWritten(s: Story, node: string, key: string): () => void {
  return asWritten(s, node, key, () => s.cluster.host(node).disk.rot(ensembleName, key));
}

/** Calls `spoil` whenever the key has become durable on that disk. @returns what ends it. */
export function asWritten(s: Story, node: string, key: string, spoil: () => void): () => void {
  const { observer } = s.cluster.host(node).disk.options;
  const observe = observer.object.bind(observer);
  observer.object = (name, ensemble, object) => {
    observe(name, ensemble, object);
    if (object.key === key) spoil();
  };
  return () => (observer.object = observe);
}

/** Kills and starts a node, because only a start reads the stored index. Resolves when its peer runs again. */
export async function restart(s: Story, node: string): Promise<void> {
  s.cluster.crash(node);
  s.cluster.start(node);
  await s.until(`${node} is back`, () => !["down", "setup"].includes(s.stateOf(node)));
}

/** Counts the reports of stores that have restored a damaged index from that source. */
export function restorations(s: Story, from: "parity" | "log"): number {
  return s.log.filter(({ fields, message }) => fields["type"] === "indexRestored" && message.includes(`${from} has`))
    .length;
}

/** How a node's store answers for a key: the version that it verifies, or what is wrong. */
export function heldAt(s: Story, node: string, key: string): string {
  const found = s.cluster.host(node).running?.storage.read(ensembleName, key);
  return found?.kind === "found" ? found.object.version : (found?.kind ?? "down");
}

/** Every node is trusted and holds what clients read. */
export async function isRepairedEverywhere(
  s: Story,
  values: ReadonlyMap<string, Entry<string>>,
  withinMs = 5000,
): Promise<void> {
  const wrong = (): string[] =>
    s.cluster.nodeNames.flatMap((node) => [
      ...(s.isTrusted(node) ? [] : [`${node} is not trusted`]),
      ...[...values]
        .map(([key, { version }]) => [`${node} ${key}`, heldAt(s, node, key), version])
        .filter(([, held, version]) => held !== version)
        .map(([what, held, version]) => `${what}: ${held}, not ${version}`),
    ]);
  await s
    .until("everything is mended everywhere", () => wrong().length === 0, withinMs)
    .catch((error: unknown) => {
      throw new Error(`${String(error)}: ${wrong().join("; ")}`);
    });
}

/** Reads again and again; each answer must be right, or an error that promises nothing. */
export class Reader {
  readonly #s: Story;
  readonly #serialClient: SerialClient;
  readonly values: ReadonlyMap<string, string>;
  answers = 0;
  readonly errors: string[] = [];
  /** The longest time without an answer. */
  longestGapMs = 0;
  #lastMs: number;

  constructor(s: Story, serialClient: SerialClient, values: ReadonlyMap<string, string>) {
    this.#s = s;
    this.#serialClient = serialClient;
    this.values = values;
    this.#lastMs = s.nowMs;
  }

  /** Each key once. */
  async round(): Promise<void> {
    for (const [key, value] of this.values) await this.read(key, value);
  }

  async read(key: string, value: string): Promise<void> {
    try {
      const found = await this.#serialClient.get(key);
      if (found !== value) throw new RangeError(`${key} is ${String(found)}, not ${value}`);
      this.answers += 1;
      this.#lastMs = this.#s.nowMs;
    } catch (error) {
      if (error instanceof RangeError) throw error;
      this.errors.push((error as { readonly code: string }).code);
    }
    this.longestGapMs = Math.max(this.longestGapMs, this.#s.nowMs - this.#lastMs);
  }
}
