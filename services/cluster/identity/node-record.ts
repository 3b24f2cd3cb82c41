/**
 * What a data directory says of its node: who it is, which starts it has seen, the last start that it knows of each other directory,
 * and the manager's record. One blob in the save file, written as a whole. JSON, so that people can read it.
 */
import type { ManagerRecord } from "#machines/manager/types";
import { isInstance } from "#machines/protocol/cluster-state";
import { QuorateError } from "#machines/protocol/errors";
import { isName } from "#machines/protocol/identifiers";
import type { Start } from "#machines/protocol/messages";
import type { Storage } from "#machines/protocol/ports";
import { managerRecordIn, managerRecordText, parseJson } from "../manager/state-codec.ts";

interface Content {
  /** Names the directory for ever. */
  readonly instance: string;
  /** Its last starts, oldest first. */
  readonly starts: readonly Start[];
  /** By instance. */
  readonly others: ReadonlyMap<string, Start>;
  readonly manager: ManagerRecord | null;
  /** The id of the first cluster, when this directory belongs to a second one of the same name; else empty. */
  readonly firstCluster: string;
}

/** Starts that are kept. An old copy that was started alone more often than that could pass for the newest one. */
const maxStarts = 32;
/** Other directories that are remembered. */
const maxOthers = 4096;
const format = 2;
/** Of a cluster that uses features. Versions that do not know the list of features refuse this format. */
const formatWithFeatures = 3;
const encoder = new TextEncoder();

/** Whether a directory with these starts has seen that one too. One from before the first that it remembers counts as seen. */
export function hasSeen(starts: readonly Start[], { boot, age }: Start): boolean {
  const same = starts.find((start) => start.boot === boot);
  if (same !== undefined) return same.age >= age;
  return starts.length >= maxStarts && age < (starts[0]?.age ?? 0);
}

export class NodeRecord {
  #content: Content;
  /** What others may hear of: they refuse a directory that has forgotten a start of its own. */
  #durableStarts: readonly Start[] = [];
  readonly #save: (bytes: Uint8Array) => void;

  /**
   * @param instance for a directory that has none yet.
   * @param save makes the record durable, after everything before and before everything later.
   */
  constructor(instance: string, save: (bytes: Uint8Array) => void) {
    this.#content = emptyContent(instance);
    this.#save = save;
  }

  get instance(): string {
    return this.#content.instance;
  }

  /** Those that are durable. */
  get starts(): readonly Start[] {
    return this.#durableStarts;
  }

  get manager(): ManagerRecord | null {
    return this.#content.manager;
  }

  /** Of this directory in its cluster; 0 if it is no member. */
  get incarnation(): number {
    const { manager, instance } = this.#content;
    return manager?.state.members.nodes.find((member) => member.instance === instance)?.incarnation ?? 0;
  }

  get firstCluster(): string {
    return this.#content.firstCluster;
  }

  /** Takes what the disk holds, and nothing that did not become durable. @throws QuorateError CONFIG, CORRUPT */
  read(storage: Storage): void {
    const bytes = storage.manager();
    const { instance } = this.#content;
    this.#content = bytes === undefined ? emptyContent(instance) : decode(bytes);
    this.#durableStarts = this.#content.starts;
  }

  /**
   * A start begins, or goes on: each copy that was made before is an old one, once this is durable.
   * @returns what is to become durable, and what to call then.
   */
  grow(boot: string): { readonly bytes: Uint8Array; readonly saved: () => void } {
    const { starts } = this.#content;
    const age = (starts.at(-1)?.age ?? 0) + 1;
    const before = starts.filter((start) => start.boot !== boot);
    const grown = [...before, { boot, age }].slice(-maxStarts);
    this.#content = { ...this.#content, starts: grown };
    return { bytes: encode(this.#content), saved: () => void (this.#durableStarts = grown) };
  }

  lastStartOf(instance: string): Start | undefined {
    return this.#content.others.get(instance);
  }

  remember(instance: string, start: Start): void {
    const others = new Map(this.#content.others);
    // The one heard last stands last, and stays longest.
    others.delete(instance);
    others.set(instance, start);
    const [oldest] = others.keys();
    if (others.size > maxOthers && oldest !== undefined) others.delete(oldest);
    this.#change({ others });
  }

  saveManager(manager: ManagerRecord): void {
    this.#change({ manager });
  }

  saveFirstCluster(firstCluster: string): void {
    this.#change({ firstCluster });
  }

  #change(change: Partial<Content>): void {
    this.#content = { ...this.#content, ...change };
    this.#save(encode(this.#content));
  }
}

function emptyContent(instance: string): Content {
  return { instance, starts: [], others: new Map(), manager: null, firstCluster: "" };
}

function encode({ others, manager, ...content }: Content): Uint8Array {
  const used = (manager?.state.features.length ?? 0) > 0 ? formatWithFeatures : format;
  const own = JSON.stringify({ format: used, ...content, others: [...others] });
  return encoder.encode(`${own.slice(0, -1)},"manager":${managerRecordText(manager)}}`);
}

function decode(bytes: Uint8Array): Content {
  const found = (parseJson(bytes) ?? {}) as Partial<Record<string, unknown>>;
  const { instance, starts, others, manager, firstCluster = "" } = found;
  if (typeof found["format"] === "number" && ![format, formatWithFeatures].includes(found["format"]))
    throw new QuorateError(
      "CONFIG",
      `another version of Quorate has written the node's record (format ${found["format"]})`,
    );
  const isSound =
    isInstance(instance) &&
    Array.isArray(starts) &&
    starts.every(isStart) &&
    Array.isArray(others) &&
    others.every((one: unknown) => Array.isArray(one) && isInstance(one[0]) && isStart(one[1])) &&
    typeof firstCluster === "string";
  if (!isSound) throw new QuorateError("CORRUPT", "the node's record cannot be used: it is incomplete");
  return {
    instance,
    starts,
    others: new Map(others as [string, Start][]),
    manager: manager === null ? null : managerRecordIn(manager),
    firstCluster,
  };
}

function isStart(value: unknown): value is Start {
  const { boot, age } = (value ?? {}) as Partial<Start>;
  return isName(boot) && Number.isSafeInteger(age) && (age as number) > 0;
}
