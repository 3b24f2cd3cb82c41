/** The host of the peer `a`, with its real chart and outbox. A test plays the disk and the other members. */
import { initialFact, type PeerRecord } from "#protocol/consensus/fact";
import type { ClientRequest, PeerMessage, Reply } from "#protocol/messages";
import { defaultSettings, restartWaitMs, type Settings } from "#protocol/settings";
import { ByteBudget } from "#services/runtime/byte-budget";
import { nodeFeatures } from "#services/node/features";
import type { Result } from "#services/consensus/leader/results";
import { NodeHeartbeats } from "#services/consensus/heartbeats/node-heartbeats";
import type { Outbox } from "#services/runtime/outbox";
import { ElectionQueue } from "#services/consensus/election-queue";
import { PeerHost } from "#services/consensus/peer-host";
import type { NodeServices } from "#services/consensus/peer-host-options";
import { PeerTimeouts } from "#services/consensus/timeouts";
import { Tracer } from "#services/runtime/tracer";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeBus, FakeStorage, quietOutbox } from "../runtime/fakes.ts";

export const members = ["a", "b", "c"];

export class HostHarness {
  readonly clock = new VirtualClock();
  readonly bus = new FakeBus();
  readonly storage = new FakeStorage();
  readonly outbox: Outbox;
  readonly host: PeerHost;
  readonly liveness: NodeHeartbeats;
  readonly crashes: unknown[] = [];
  readonly metrics = { elections: 0, damages: 0, repairs: 0, quorumRounds: 0 };
  removals = 0;
  changes = 0;
  readonly lines: string[] = [];
  linkMs = 0;
  settings: Settings;

  constructor(
    record: Partial<PeerRecord> = {},
    settings: Partial<Settings> = {},
    found: { readonly distrusted: string | null; readonly damaged: readonly string[] } = {
      distrusted: null,
      damaged: [],
    },
  ) {
    this.settings = { ...defaultSettings, ...settings };
    for (const key of found.damaged) this.storage.damaged.add(key);
    this.storage.instant = true;
    this.storage.records.set("demo/a", {
      promised: { epoch: 0, candidate: "" },
      fact: initialFact(members),
      trusted: true,
      restartWaitMs: restartWaitMs(this.settings),
      ...record,
    });
    this.outbox = quietOutbox(this.storage, this.clock, this.bus);
    const tracer = new Tracer({ node: "a", boot: "1", clock: this.clock, publish: () => undefined });
    this.liveness = new NodeHeartbeats({
      ...{ name: "a", boot: "1", clock: this.clock, tracer, settings: () => this.settings, outbox: () => this.outbox },
      crashed: (error) => void this.crashes.push(error),
    });
    const node: NodeServices = {
      clock: this.clock,
      outbox: this.outbox,
      liveness: this.liveness,
      elections: new ElectionQueue(this.clock, { below: () => 0 }),
      budget: new ByteBudget(this.clock),
      backlogs: new Map(),
      link: { extensionMs: () => this.linkMs, isFull: false },
      storage: this.storage,
      tracer,
      log: { write: (_, line) => void this.lines.push(line) },
      metrics: this.metrics,
      createFeatures: nodeFeatures(tracer),
      maxReplyBytes: () => 100_000,
    };
    this.host = new PeerHost(node, {
      timeouts: new PeerTimeouts({
        clock: this.clock,
        settings: () => this.settings,
        writeMs: () => 0,
        usualWriteMs: () => 0,
      }),
      modifiers: new Map(),
      ensemble: "demo",
      self: "a",
      members,
      distrusted: found.distrusted,
      firstReq: 1,
      seed: 1,
      settings: () => this.settings,
      crashed: (error) => void this.crashes.push(error),
      changed: () => void (this.changes += 1),
      removed: () => void (this.removals += 1),
    });
    this.host.start();
  }

  get state(): string {
    return this.host.status().state;
  }

  /** Messages to peers since the last call. */
  sent(): PeerMessage[] {
    return this.bus.published.splice(0).flatMap(({ messages }) => messages as readonly PeerMessage[]);
  }

  async receive(
    ...messages: (Record<string, unknown> & { readonly type: PeerMessage["type"] })[]
  ): Promise<PeerMessage[]> {
    for (const message of messages)
      this.host.receive({ ensemble: "demo", from: "b", to: "a", req: 1, ...message } as never);
    await this.clock.settle();
    return this.sent();
  }

  bodies(messages: readonly PeerMessage[]): unknown[] {
    return messages.filter((message): message is Reply => message.type === "reply").map(({ body }) => body);
  }

  commit(epoch: number, seq = 1) {
    return { type: "commit" as const, fact: { ...initialFact(members), epoch, seq, leader: "b" } };
  }

  async following(epoch = 5): Promise<this> {
    await this.clock.settle();
    await this.receive(this.commit(epoch));
    if (this.state !== "following") throw new Error(`it is ${this.state}, not following`);
    return this;
  }

  /** Answers what is asked, as `b` would, until the peer serves. */
  async leading(): Promise<this> {
    await this.clock.settle();
    for (let time = 0; time < 3000 && !this.host.gate.serving; time += 10) {
      await this.clock.advance(10);
      await this.help();
    }
    if (!this.host.gate.serving) throw new Error(`it does not serve: ${this.state}`);
    return this;
  }

  async help(except?: PeerMessage["type"]): Promise<void> {
    for (const message of this.sent()) {
      if (message.to !== "b" || !("req" in message) || message.type === "reply") continue;
      const epoch = "epoch" in message ? message.epoch : message.type === "commit" ? message.fact.epoch : 0;
      const fact = initialFact(members);
      const bodies: Partial<Record<PeerMessage["type"], Reply["body"]>> = {
        probe: { kind: "probed", fact, leader: "", leaderAgeMs: 0, trusted: true },
        prepare: { kind: "promise", fact },
        newEpoch: { kind: "ok" },
        commit: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 },
        exchange: { kind: "exchanging" },
        tree: { kind: "pages", pages: [new Uint8Array(0)] },
        checkEpoch: { kind: "ok" },
      };
      const body = bodies[message.type];
      if (body === undefined || message.type === except) continue;
      this.host.receive({ type: "reply", ensemble: "demo", from: "b", to: "a", req: message.req, epoch, body });
      await this.clock.settle();
    }
  }

  ask(op: ClientRequest["op"], key = "k"): Result[] {
    const answers: Result[] = [];
    const { epoch } = this.host.gate;
    const request = {
      type: "request",
      nodeTime: 0,
      id: 1,
      floor: 0,
      ensemble: "demo",
      boot: "1",
      epoch,
      op,
      key,
      value: null,
      version: "",
      readRepair: false,
      timeoutMs: 1000,
    } as const;
    this.host.request(request, (answer) => void answers.push(answer));
    return answers;
  }
}
