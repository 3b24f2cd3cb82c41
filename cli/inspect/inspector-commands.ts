/** What the inspector's page may ask for: keys through a client, a leader's step down, and faults of a local cluster. */
import { createHash } from "node:crypto";
import { QuorateError } from "#common/errors";
import { escapeControls } from "#common/control-characters";
import { lifetimeMsOf } from "#common/input/units";
import { maxTtlMs } from "#protocol/operations/expiry";
import { type AdminCode, adminRequest } from "#protocol/messages";
import type { Bus, Clock } from "#protocol/ports";
import type { Json } from "#protocol/trace";
import type { Entry, QuorateClient, WriteOptions } from "#services/types/public-types";
import { type Store, storeNamed } from "#services/client/stores";
import type { CommandArgs, CommandPort } from "#visualizer/server/commands";
import type { NodeFaults } from "../node/fault-bus.ts";
import { showValue, valueJson } from "#services/rpc/values/value-text";
import { isOfSession } from "#services/rpc/values/entry";
import { writable } from "#services/transfer/long-json-encoder";
import { valueOf } from "#services/transfer/records";
import { isPlainJson, toTagged } from "#services/transfer/tagged-json";
import type { KeyFacts } from "#visualizer/cluster/key-form";
import { typedValueOf } from "#services/transfer/value-types";
import { listedEntries } from "./listed-entries.ts";

export type CommandsByName = Readonly<Record<string, CommandPort>>;

/** @throws QuorateError INVALID_ARGUMENT unless the argument is a text. */
export function text(args: CommandArgs, name: string): string {
  const value = args[name];
  if (typeof value !== "string" || value === "") throw new QuorateError("INVALID_ARGUMENT", `${name} is missing`);
  return value;
}

function whole(args: CommandArgs, name: string, most: number): number {
  const value = args[name];
  if (typeof value !== "number" || !Number.isInteger(value) || value < 0 || value > most)
    throw new QuorateError("INVALID_ARGUMENT", `${name} takes a whole number from 0 to ${most}`);
  return value;
}

/** The page sends the text that was typed, because its own JSON parser would round long numbers. */
function valueIn({ typed, value, isTagged }: CommandArgs): unknown {
  if (typeof typed !== "string") return value ?? null;
  return isTagged === true ? writable(valueOf(typed, "tagged", true, () => undefined)) : typedValueOf(typed);
}

/** @throws QuorateError INVALID_ARGUMENT unless the argument `lifetime` is a duration with a unit. */
function ttlMsIn(args: CommandArgs): number {
  const ttlMs = Math.ceil(lifetimeMsOf(text(args, "lifetime")) ?? 0);
  if (ttlMs >= 1 && ttlMs <= maxTtlMs) return ttlMs;
  throw new QuorateError(
    "INVALID_ARGUMENT",
    'a lifetime is a duration with a unit, such as 60s or 30d, up to 100 years. A put or an update also takes "forever"',
  );
}

/** A write keeps the deadline and the session of its entry, unless it names another lifetime. */
function lifetimeIn(args: CommandArgs, otherwise: WriteOptions = { keepTtl: true }): WriteOptions {
  const { lifetime = "" } = args;
  if (lifetime === "") return otherwise;
  return lifetime === "forever" ? {} : { ttlMs: ttlMsIn(args) };
}

function factsOf(entry: Entry<unknown>): KeyFacts {
  const { key, version, expiresInMs } = entry;
  return { key, version, ...(expiresInMs !== undefined && { expiresInMs }), isOfSession: isOfSession(entry) };
}

/** Values may be anything that msgpack carries. If JSON would turn a number into a string, `text` has it as a number. */
function shown(entry: Entry<unknown>): Json {
  const value = JSON.parse(valueJson(entry.value)) as Json;
  const text = typeof entry.value === "string" ? valueJson(entry.value) : showValue(entry.value);
  return { ...factsOf(entry), value, ...(text !== JSON.stringify(value) && { text }) };
}

/** The value is an indented text that gives the same value when it is written back. What JSON lacks has tags. */
function editable(entry: Entry<unknown> | undefined): Json {
  if (entry === undefined) return null;
  const isTagged = !isPlainJson(entry.value);
  const value = (isTagged ? toTagged(entry.value) : entry.value) as Json;
  return { ...factsOf(entry), value, text: escapeControls(JSON.stringify(value, null, 2)), isTagged };
}

/** @param poller lists and watches the keys. */
export function kvCommands(client: QuorateClient, poller: QuorateClient = client): CommandsByName {
  const of = (args: CommandArgs) => storeNamed(client, text(args, "ensemble"));
  const key = (args: CommandArgs): string => text(args, "key");
  const changing = (
    names: readonly string[],
    change: (store: Store<unknown>, args: CommandArgs) => Promise<Entry<unknown> | void>,
  ): CommandPort => ({
    changes: true,
    args: ["ensemble", "key", ...names],
    run: async (args): Promise<Json> => {
      const written = await change(await of(args), args);
      return written === undefined ? {} : { version: written.version };
    },
  });
  const ofWrite = ["value", "typed", "isTagged", "lifetime"];
  return {
    "kv.get": {
      changes: false,
      args: ["ensemble", "key"],
      run: async (args) => editable(await (await of(args)).get(key(args))),
    },
    "kv.list": {
      changes: false,
      args: ["ensemble", "prefix", "seen"],
      run: async (args) => listOnChange(await storeNamed(poller, text(args, "ensemble")), args),
    },
    "kv.put": changing(ofWrite, (store, args) => store.put(key(args), valueIn(args), lifetimeIn(args))),
    "kv.create": changing(ofWrite, (store, args) => store.create(key(args), valueIn(args), lifetimeIn(args, {}))),
    "kv.update": changing([...ofWrite, "version"], (store, args) =>
      store.update(key(args), text(args, "version"), valueIn(args), lifetimeIn(args)),
    ),
    "kv.touch": changing(["lifetime"], (store, args) => store.touch(key(args), ttlMsIn(args))),
    "kv.delete": changing([], async (store, args) => void (await store.delete(key(args)))),
  };
}

const listed = { entries: 100, characters: 1_000_000 };
/** Shorter than a page waits for an answer. */
const longestWatchMs = 8000;

/** The first keys with a prefix. If they are what the page has `seen`, it first waits for a change: a long poll. */
async function listOnChange(store: Store<unknown>, { prefix, seen }: CommandArgs): Promise<Json> {
  if (typeof prefix !== "string") throw new QuorateError("INVALID_ARGUMENT", "prefix is missing");
  const selector = prefix === "" ? undefined : { prefix };
  const list = async () => {
    const entries: Json[] = [];
    const hash = createHash("sha256");
    let characters = 0;
    let isCut = false;
    let omitsActors = false;
    for await (const entry of listedEntries(store, prefix, listed.entries + 1)) {
      if (entry === "actors") {
        omitsActors = true;
        continue;
      }
      hash.update(`${entry.version} ${entry.key}\n`);
      isCut = entries.length === listed.entries || characters > listed.characters;
      if (isCut) break;
      entries.push(shown(entry));
      characters += valueJson(entry).length;
    }
    return { entries, isCut, omitsActors, seen: hash.digest("hex") };
  };
  if (seen === undefined) return list();
  const watch = store.watch(selector, { from: "now", values: false });
  const timer = setTimeout(() => void watch.close(), longestWatchMs);
  try {
    // The first event says that the watch has begun: no change is missed between the list and the watch.
    for await (const { type } of watch) {
      const now = await list();
      if (now.seen !== seen || type !== "synced") return now;
    }
    return await list();
  } finally {
    clearTimeout(timer);
    await watch.close();
  }
}

const adminTimeoutMs = 3000;

export function stepDownCommand(bus: Bus, clock: Clock): CommandsByName {
  let last = 0;
  const waiting = new Map<number, (code: AdminCode, message: string) => void>();
  bus.subscribe({ kind: "reply", id: bus.address }, (batch) => {
    for (const message of batch.messages) {
      if (message.type === "adminDone") waiting.get(message.id)?.(message.code, message.message);
    }
  });
  const stepDown = (node: string, ensemble: string): Promise<Json> =>
    new Promise((resolve, reject) => {
      last += 1;
      const request = last;
      const end = (finish: () => void): void => {
        clock.clearTimer(timer);
        waiting.delete(request);
        finish();
      };
      const timer = clock.setTimer(
        () => end(() => reject(new QuorateError("UNAVAILABLE", `${node} did not answer within ${adminTimeoutMs} ms`))),
        adminTimeoutMs,
      );
      waiting.set(request, (code, message) =>
        end(() => (code === "ok" ? resolve({}) : reject(new QuorateError(code, message)))),
      );
      bus.publish({ kind: "admin", node }, [adminRequest(request, { command: "stepDown", ensemble }, 2000)]);
    });
  return {
    "peer.stepDown": {
      changes: true,
      args: ["node", "ensemble"],
      run: (args) => stepDown(text(args, "node"), text(args, "ensemble")),
      note: (args) => `${text(args, "node")} was told to step down as leader of ${text(args, "ensemble")}`,
    },
  };
}

/** Processes and network of a cluster on this machine. */
export interface LocalControls {
  pause(node: string): void;
  resume(node: string): void;
  kill(node: string): void;
  restart(node: string): Promise<void>;
  /** `cut`: all nodes that are to be cut off. Those that are not yet cut off stay connected to each other. */
  faults(faults: NodeFaults): void;
}

export function localCommands(controls: LocalControls): CommandsByName {
  // A signal can be refused, and takes no time, so the timeline hears of it only afterwards.
  const signalling = (did: string, signal: (node: string) => void): CommandPort => ({
    changes: true,
    args: ["node"],
    run: async (args, noted) => {
      signal(text(args, "node"));
      noted?.(`${text(args, "node")} was ${did}`);
      return {};
    },
  });
  return {
    "node.pause": signalling("paused", (node) => controls.pause(node)),
    "node.resume": signalling("resumed", (node) => controls.resume(node)),
    "node.kill": { ...signalling("killed", (node) => controls.kill(node)), ends: (args) => text(args, "node") },
    "node.restart": {
      changes: true,
      args: ["node"],
      run: (args) => controls.restart(text(args, "node")).then(() => ({})),
      note: (args) => `${text(args, "node")} was restarted`,
    },
    "net.faults": {
      changes: true,
      args: ["cut", "delayMs", "dropPercent"],
      run: async (args) => {
        controls.faults(faultsOf(args));
        return {};
      },
      note: (args) => {
        const { cut, delayMs, dropPercent } = faultsOf(args);
        const what = [
          ...(cut.length > 0 ? [`${cut.join(", ")} cut off`] : []),
          ...(delayMs > 0 ? [`${delayMs} ms delay`] : []),
          ...(dropPercent > 0 ? [`${dropPercent} of 100 lost`] : []),
        ];
        return what.length === 0 ? "network healed" : `network: ${what.join(", ")}`;
      },
    },
  };
}

function faultsOf(args: CommandArgs): NodeFaults {
  const { cut } = args;
  if (!Array.isArray(cut) || !(cut as unknown[]).every((one) => typeof one === "string"))
    throw new QuorateError("INVALID_ARGUMENT", "cut takes a list of nodes");
  return {
    cut: cut as string[],
    delayMs: whole(args, "delayMs", 10_000),
    dropPercent: whole(args, "dropPercent", 100),
  };
}
