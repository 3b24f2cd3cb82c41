/**
 * A real peer behind the plan's adapter: the peer host, its outbox, a store on disk (or in memory) and a bus that encodes every
 * frame. Only time is virtual. After each step it shows its state, what its store holds, and every message it sent.
 */
import { noPromise, initialFact, type PeerRecord } from "#protocol/consensus/fact";
import { nodeOf } from "#protocol/identifiers";
import type { Message, PeerMessage, Reply, TreeRequest } from "#protocol/messages";
import type { Bus, Storage } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import { treeHeight } from "#protocol/consensus/tree";
import type { ViewChange } from "#protocol/consensus/views";
import type { AskParams, AnswerParams } from "#machines/peer/types";
import type { Sut, Wanted, PlanStep } from "#coverage/coverage";
import { ByteBudget } from "#services/runtime/byte-budget";
import { nodeFeatures } from "#services/node/features";
import { bucketOf, Buckets, textOf } from "#services/consensus/heartbeats/commit-sums";
import { NodeHeartbeats } from "#services/consensus/heartbeats/node-heartbeats";
import { Outbox } from "#services/runtime/outbox";
import { ElectionQueue } from "#services/consensus/election-queue";
import { PeerHost } from "#services/consensus/peer-host";
import type { NodeServices } from "#services/consensus/peer-host-options";
import { Tracer } from "#services/runtime/tracer";
import { MemoryNetwork } from "#transport/memory-bus";
import { VirtualClock } from "#test/support/virtual-clock";
import { damagedKey, hostInput, hostSettings } from "./real-peer-model.ts";
import { BareStorage } from "#test/services/runtime/bare-storage";

let damages = 0;
const label = "demo/a";
const members = ["a", "b", "c"];
/** Messages that belong to an exchange or to the data plane, not to the chart's effects. */
const besides = new Set(["exchange", "tree", "fetch", "put", "checkEpoch", "reapCheck", "reap", "beatReply"]);
/** The id of the request whose read of the tree fails. */
const failingReq = 8;
const names = ["a", "b", "c", "d", "z"];

/** The host adds its copied epoch and its reap floor to this reply of the chart. */
const withoutHostFields = (message: PeerMessage): PeerMessage =>
  message.type === "reply" && message.body.kind === "exchanging"
    ? { ...message, body: { kind: "exchanging" } }
    : message;

/** The host stores a copied epoch by itself, so the chart cannot predict that part of the record. */
const withoutCopiedEpoch = ({ copiedEpoch: _, ...record }: PeerRecord): PeerRecord => record;

export interface RealPeerOptions {
  /** A fresh store for each test, not yet opened; `reopen` gives another one over the same disk. */
  readonly makeStorage: () => Promise<{
    readonly storage: Storage;
    readonly reopen: () => Storage;
    readonly remove: () => Promise<void>;
  }>;
  /** One bus for each node, by its name. Default: within this process. */
  readonly makeBuses?: (names: readonly string[]) => Promise<Readonly<Record<string, Bus>>>;
}

/** A store whose first commit and whose repairs wait for the test. */
class GatedStorage extends BareStorage implements Storage {
  readonly #inner: Storage;
  /** Makes the store show objects, but no record. */
  hasLostRecord = false;
  /** Makes the next read of inner pages throw. */
  failsNextRead = false;
  #isHeld = true;
  #release: () => void = () => undefined;
  readonly #gate: Promise<void>;
  #waiting: (() => void)[] = [];
  #scans: Promise<unknown>[] = [];
  readonly #reads = new Set<Promise<unknown>>();

  constructor(inner: Storage) {
    super();
    this.#inner = inner;
    this.#gate = new Promise((resolve) => (this.#release = resolve));
  }
  get isHeld(): boolean {
    return this.#isHeld;
  }
  open = () => this.#inner.open();
  close = () => this.#inner.close();
  record = (name: string) => (this.hasLostRecord ? undefined : this.#inner.record(name));
  labels = () => this.#inner.labels();
  manager = () => this.#inner.manager();
  leaf: Storage["leaf"] = (...args) => this.#inner.leaf(...args);
  entries: Storage["entries"] = (...args) => this.#inner.entries(...args);
  scan: Storage["scan"] = (...args) => this.#inner.scan(...args);
  sums: Storage["sums"] = (...args) => this.#inner.sums(...args);
  newestBallots: Storage["newestBallots"] = (ensemble) => this.#inner.newestBallots(ensemble);
  isEmpty: Storage["isEmpty"] = (ensemble) => !this.hasLostRecord && this.#inner.isEmpty(ensemble);
  pages: Storage["pages"] = (...args) => {
    if (!this.failsNextRead) return this.#reading(this.#inner.pages(...args));
    this.failsNextRead = false;
    throw new Error("test");
  };
  segments: Storage["segments"] = (...args) => this.#reading(this.#inner.segments(...args));
  hashPages: Storage["hashPages"] = (ensemble) => this.#reading(this.#inner.hashPages(ensemble));
  read: Storage["read"] = (ensemble, key) =>
    key.startsWith(`${damagedKey}/`) ? { kind: "damaged", what: "test" } : this.#inner.read(ensemble, key);
  persist: Storage["persist"] = async (batch) => {
    await this.#gate;
    await this.#inner.persist(batch);
  };
  verify: Storage["verify"] = (ensemble) => {
    const scan = new Promise<void>((resolve) => this.#waiting.push(resolve)).then(() => this.#inner.verify(ensemble));
    this.#scans.push(scan);
    return scan;
  };
  /** Waits until what is being read of the tree has been read. @returns whether anything was. */
  async hasRead(): Promise<boolean> {
    if (this.#reads.size === 0) return false;
    await Promise.allSettled(this.#reads);
    return true;
  }
  /** As it is: what has been read at once is not made to wait. */
  #reading<R>(read: R): R {
    const forget = (): void => void this.#reads.delete(ended);
    const ended: Promise<void> = Promise.resolve(read).then(forget, forget);
    this.#reads.add(ended);
    return read;
  }
  letGo(): void {
    this.#isHeld = false;
    this.#release();
  }
  async endScans(): Promise<void> {
    for (const resolve of this.#waiting.splice(0)) resolve();
    await Promise.all(this.#scans.splice(0));
  }
}

interface Running {
  readonly clock: VirtualClock;
  readonly inner: Storage;
  readonly storage: GatedStorage;
  readonly reopen: () => Storage;
  readonly remove: () => Promise<void>;
  readonly outbox: Outbox;
  readonly host: PeerHost;
  readonly liveness: NodeHeartbeats;
  readonly buses: Readonly<Record<string, Bus>>;
  readonly sent: PeerMessage[];
  readonly crashes: unknown[];
  /** Questions of an exchange that nobody has answered yet. */
  questions: PeerMessage[];
  isStopped: boolean;
}

export function realPeer(options: RealPeerOptions): Sut & { readonly reopened: () => number } {
  let peer: Running;
  let stored: PeerRecord | undefined;
  let reopened = 0;

  const rest = async (): Promise<void> => {
    for (let quiet = 0; quiet < 2; quiet += 1) {
      let isIdle = peer.storage.isHeld;
      void peer.outbox.drained().then(() => (isIdle = true));
      await peer.clock.settle();
      while (await peer.storage.hasRead()) await peer.clock.settle();
      while (!isIdle) {
        await new Promise((resolve) => setImmediate(resolve));
        await peer.clock.settle();
      }
      // What was published has arrived when whoever gets it has heard from the bus since.
      await peer.buses["a"]?.flush();
      for (const bus of Object.values(peer.buses)) await bus.flush();
    }
    await peer.clock.settle();
  };
  const deliver = (message: object, from = "b"): void => {
    const bus = peer.buses[nodeOf(from)] ?? peer.buses["z"];
    bus?.publish({ kind: "peer", node: "a" }, [{ ensemble: "demo", from, to: "a", ...message } as Message]);
  };
  /** The node of its leader lives: its beats name what the peer follows. */
  const beat = (): void => {
    const { fact, leader } = peer.host.context;
    if (peer.isStopped || leader === "" || leader === "a") return;
    const buckets = new Buckets();
    buckets.toggle(bucketOf("demo"), textOf({ ensemble: "demo", leader, member: "a", ballot: fact }));
    peer.liveness.receive(
      { cluster: "", sender: nodeOf(leader), boot: "1", frame: 1, messages: [], user: "nodes", replyTo: "" },
      { type: "beat", number: 1, sums: buckets.sums },
    );
  };
  const answerExchange = async (isWilling: boolean): Promise<void> => {
    for (let turns = 0; peer.host.gate.exchanging && turns < 500; turns += 1) {
      for (const question of peer.questions.splice(0)) {
        if (!("req" in question) || !("epoch" in question)) continue;
        const body: Reply["body"] = !isWilling
          ? { kind: "nack", reason: "untrusted" }
          : question.type === "tree"
            ? emptyPages(question)
            : { kind: "exchanging" };
        deliver({ type: "reply", req: question.req, epoch: question.epoch, body }, question.to);
      }
      await rest();
    }
  };

  return {
    reopened: () => reopened,
    async start() {
      const clock = new VirtualClock();
      const made = await options.makeStorage();
      await made.storage.open();
      const storage = new GatedStorage(made.storage);
      const network = new MemoryNetwork({ cluster: "coverage", defer: (run) => clock.defer(run) });
      const buses = options.makeBuses
        ? await options.makeBuses(names)
        : Object.fromEntries(names.map((name) => [name, network.bus(name, "1")]));
      const bus = buses["a"] as Bus;
      const outbox = new Outbox({
        bus,
        clock,
        storage,
        onFailure: (error) => void crashes.push(error),
        onRefused: (_, __, error) => void crashes.push(error),
        onSent: () => undefined,
      });
      const crashes: unknown[] = [];
      const settings = { now: hostSettings };
      const tracer = new Tracer({ node: "a", boot: "1", clock, publish: () => undefined });
      const liveness = new NodeHeartbeats({
        ...{ name: "a", boot: "1", clock, tracer, outbox: () => outbox },
        // It sends no beats of its own.
        settings: () => ({ ...hostSettings, tickMs: 1e12 }),
        crashed: (error) => void crashes.push(error),
      });
      liveness.open();
      const node: NodeServices = {
        clock,
        outbox,
        liveness,
        elections: new ElectionQueue(clock, { below: () => 0 }),
        budget: new ByteBudget(clock),
        backlogs: new Map(),
        link: { extensionMs: () => 0, isFull: false },
        storage,
        tracer,
        log: { write: () => undefined },
        metrics: { elections: 0, damages: 0, repairs: 0, quorumRounds: 0 },
        createFeatures: nodeFeatures(tracer),
        maxReplyBytes: () => 100_000,
      };
      const host: PeerHost = new PeerHost(node, {
        // The plan advances time by the chart's own delays. test/verification/scenarios/slow-disks.sim.test.ts covers their extension.
        timeouts: {
          current: () => host.context.settings,
          candidacyDelayMs: () => 0,
          handedOver() {},
          observe() {},
          replied() {},
        },
        ensemble: "demo",
        self: "a",
        members,
        modifiers: new Map(),
        distrusted: null,
        firstReq: hostInput.firstReq,
        seed: hostInput.seed,
        settings: () => settings.now,
        crashed: (error) => void crashes.push(error),
        changed: () => undefined,
        removed: () => undefined,
      });
      peer = {
        clock,
        inner: made.storage,
        storage,
        reopen: made.reopen,
        remove: made.remove,
        outbox,
        host,
        liveness,
        buses,
        crashes,
        sent: [],
        questions: [],
        isStopped: false,
      };
      bus.subscribe({ kind: "peer", node: "a" }, ({ messages }) => {
        for (const message of messages) host.receive(message as PeerMessage);
      });
      for (const name of names.slice(1)) {
        buses[name]?.subscribe({ kind: "peer", node: name }, ({ messages }) => {
          for (const message of messages as readonly PeerMessage[]) {
            if (message.type === "exchange" || message.type === "tree") peer.questions.push(message);
            if (
              !besides.has(message.type) &&
              !(message.type === "reply" && (message.body.kind === "objects" || message.req === failingReq))
            )
              peer.sent.push(withoutHostFields(message));
          }
        });
      }
      stored = undefined;
      // A write before it: until that is durable, the host does not read its record.
      outbox.saveRecord("other/a", {
        promised: noPromise,
        fact: initialFact(members),
        trusted: false,
        restartWaitMs: 0,
      });
      host.start();
      await rest();
    },

    async send(event) {
      const { type, ...payload } = event as Readonly<Record<string, unknown>>;
      const { host, storage, inner, clock } = peer;
      switch (type) {
        case "ready":
          if (!storage.isHeld) break;
          stored = payload["record"] as PeerRecord;
          await inner.persist({ records: new Map([[label, stored]]), objects: [], removed: [] });
          // An untrusted record would make the peer verify its data at once. Objects without a record make it only untrusted.
          storage.hasLostRecord = !stored.trusted;
          storage.letGo();
          break;
        case "settingsChanged":
          host.settingsChanged(payload["settings"] as Settings);
          break;
        case "exchangeComplete":
          await answerExchange(true);
          break;
        case "exchangeFailed":
          await answerExchange(false);
          break;
        case "repairComplete":
          await storage.endScans();
          break;
        case "treeCorrupted":
          storage.failsNextRead = true;
          deliver({ type: "tree", req: failingReq, epoch: host.gate.epoch, level: 0, indices: [0] });
          break;
        case "objectsDamaged":
          // The host tells its chart of each damaged key only once.
          deliver({ type: "fetch", req: 9, epoch: host.gate.epoch, keys: [`${damagedKey}/${(damages += 1)}`] });
          break;
        case "writesMissed":
          deliver(
            { type: "checkEpoch", req: failingReq, epoch: host.gate.epoch, missedReq: (damages += 1) },
            host.gate.leader,
          );
          break;
        case "leaderGone":
          host.undelivered({
            type: "reply",
            ensemble: "demo",
            from: "a",
            to: payload["leader"] as string,
            req: 9,
            epoch: 0,
            body: { kind: "ok" },
          });
          break;
        case "stepDown":
          host.stepDown(payload["reason"] as string);
          break;
        case "updateMembers":
          host.updateMembers(payload["changes"] as readonly ViewChange[], () => undefined);
          break;
        case "stop":
          host.stop();
          peer.isStopped = true;
          break;
        default: {
          // The host stamps what arrives by its own clock.
          const { at, contactAt, from, ...message } = payload;
          void [at, contactAt];
          deliver({ type, ...message }, from as string);
        }
      }
      await clock.settle();
      await rest();
      beat();
    },

    async advance(ms) {
      await peer.clock.advance(ms);
      await rest();
      beat();
    },

    observe() {
      if (peer.crashes.length > 0) throw peer.crashes[0];
      const { state, epoch, leader, trusted } = peer.host.gate;
      const sent = peer.sent.splice(0);
      const record = peer.storage.isHeld ? undefined : peer.inner.record(label);
      const facts = record && withoutCopiedEpoch(record);
      // Once it has stopped it does not matter whom it followed.
      const where = peer.isStopped || state === "stopped" ? { state: "stopped" } : { state, epoch, leader, trusted };
      return { where, facts, sent: sorted(sent) };
    },

    expected(wanted: Wanted, step: PlanStep | null) {
      const context = wanted.context as unknown as PeerRecord & { readonly leader: string };
      const { promised, fact, trusted, restartWaitMs, leader } = context;
      // A shorter wait alone is not worth a write.
      const saved = { promised, fact, trusted, restartWaitMs: Math.max(restartWaitMs, stored?.restartWaitMs ?? 0) };
      const isNews = JSON.stringify(saved) !== JSON.stringify(stored);
      if (isNews && wanted.effects.some(({ type }) => type === "saveRecord"))
        stored = { promised, fact, trusted, restartWaitMs };
      const state = wanted.states[0]?.split(".")[0] ?? "";
      const isOver = state === "stopped" || step?.label === "stop:asked";
      return {
        where: isOver ? { state: "stopped" } : { state, epoch: promised.epoch, leader, trusted },
        facts: stored,
        sent: sorted(wanted.effects.flatMap((effect) => messagesOf(effect.type, effect.params, wanted))),
      };
    },

    async stop() {
      const { host, outbox, storage, inner, buses, reopen, remove } = peer;
      storage.letGo();
      await storage.endScans();
      if (!peer.isStopped) host.stop();
      await rest();
      outbox.close();
      for (const bus of Object.values(buses)) await bus.close();
      const held = inner.record(label);
      await inner.close();
      // What a restart finds is what the peer had stored.
      const again = reopen();
      await again.open();
      const found = again.record(label);
      await again.close();
      await remove();
      if (JSON.stringify(found) !== JSON.stringify(held)) throw new Error("the disk does not hold what was stored");
      reopened += 1;
    },
  };
}

/** What a peer without any object shows of its tree. */
function emptyPages({ level, indices }: TreeRequest): Reply["body"] {
  if (level === treeHeight) return { kind: "segments", pages: indices.map((index) => ({ index, entries: [] })) };
  return { kind: "pages", pages: indices.map(() => new Uint8Array()) };
}

/** The messages that an effect amounts to. */
function messagesOf(type: string, params: unknown, wanted: Wanted): object[] {
  const header = { ensemble: "demo", from: "a" };
  if (type === "ask") {
    const { req, to, ask } = params as AskParams;
    return to.map((peer) => ({ ...ask, ...header, to: peer, req }));
  }
  if (type === "answer") {
    const { to, req, epoch, body } = params as AnswerParams;
    return [{ type: "reply", ...header, to, req, epoch, body }];
  }
  if (type === "handOver") {
    const { views } = (wanted.context as unknown as PeerRecord).fact;
    return [...new Set(views.flat())]
      .filter((peer) => peer !== "a")
      .map((to) => ({ type: "handover", ...header, to, ...(params as object) }));
  }
  return [];
}

/** Order within one destination is the outbox's promise; between destinations there is none. */
function sorted(messages: readonly object[]): object[] {
  return [...messages].sort((a, b) =>
    (a as PeerMessage).to < (b as PeerMessage).to ? -1 : (a as PeerMessage).to > (b as PeerMessage).to ? 1 : 0,
  );
}
