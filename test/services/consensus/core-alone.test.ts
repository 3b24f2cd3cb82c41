/** The consensus core elects a leader, writes and reads without any module of services/features, cluster, client or node. */
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { expect, it } from "vitest";
import type { ClientRequest, PeerMessage } from "#protocol/messages";
import { defaultSettings } from "#protocol/settings";
import { ElectionQueue } from "#services/consensus/election-queue";
import { noFeatures } from "#services/consensus/feature-interfaces";
import { NodeHeartbeats } from "#services/consensus/heartbeats/node-heartbeats";
import { internalGet } from "#services/consensus/leader/operation";
import type { Result } from "#services/consensus/leader/results";
import { PeerHost } from "#services/consensus/peer-host";
import type { NodeServices } from "#services/consensus/peer-host-options";
import { PeerTimeouts } from "#services/consensus/timeouts";
import { ByteBudget } from "#services/runtime/byte-budget";
import { Outbox } from "#services/runtime/outbox";
import { Tracer } from "#services/runtime/tracer";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { Store } from "#services/storage/store";
import { VirtualClock } from "#test/support/virtual-clock";
import { MemoryNetwork } from "#transport/memory-bus";

const members = ["a", "b", "c"];
const root = join(import.meta.dirname, "../../..");

async function startPeer(self: string, clock: VirtualClock, network: MemoryNetwork, failures: unknown[]) {
  const fail = (error: unknown) => void failures.push(error);
  const settings = () => defaultSettings;
  const storage = new Store(new MemoryDisk().attach(), { cluster: "core", node: self });
  await storage.open();
  const bus = network.bus(self, "1");
  const outbox = new Outbox({ bus, clock, storage, onFailure: fail, onRefused: fail, onSent: () => undefined });
  const tracer = new Tracer({ node: self, boot: "1", clock, publish: () => undefined });
  const liveness = new NodeHeartbeats({
    ...{ name: self, boot: "1", clock, tracer, settings },
    ...{ outbox: () => outbox, crashed: fail },
  });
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
    createFeatures: () => noFeatures,
    maxReplyBytes: () => 100_000,
  };
  const host = new PeerHost(node, {
    ensemble: "demo",
    self,
    members,
    settings,
    timeouts: new PeerTimeouts({ clock, settings, writeMs: () => 0, usualWriteMs: () => 0 }),
    modifiers: new Map(),
    distrusted: null,
    firstReq: 1,
    seed: members.indexOf(self) + 1,
    crashed: fail,
    changed: () => undefined,
    removed: () => undefined,
  });
  const inbox = bus.subscribe({ kind: "peer", node: self }, (batch) => {
    liveness.seen(batch);
    for (const message of batch.messages)
      if (message.type === "beat" || message.type === "beatReply") liveness.receive(batch, message);
      else host.receive(message as PeerMessage);
  });
  liveness.open();
  host.start();
  const stop = () => {
    inbox.close();
    host.stop();
    liveness.close();
  };
  return { host, stop };
}

it("elects a leader, keeps a put across the next election, and refuses the operations of features", async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ cluster: "core", defer: (run) => clock.defer(run) });
  const failures: unknown[] = [];
  const peers = await Promise.all(members.map((name) => startPeer(name, clock, network, failures)));
  const elect = async () => {
    await clock.advance(10_000);
    const serving = peers.filter(({ host }) => host.status().serving);
    expect(serving).toHaveLength(1);
    return serving[0]!;
  };
  const call = async (host: PeerHost, parts: Partial<ClientRequest>) => {
    let result: Result | undefined;
    const request = { ...internalGet, id: 1, key: "k", epoch: host.gate.epoch, timeoutMs: 1000, ...parts };
    host.request(request, (given) => (result = given));
    await clock.advance(100);
    return result;
  };

  const first = await elect();
  const firstEpoch = first.host.gate.epoch;
  const put = await call(first.host, { op: "put", value: Uint8Array.of(7) });
  expect(put?.code).toBe("ok");
  expect(await call(first.host, { op: "get" })).toMatchObject({ code: "ok", version: put?.version });

  first.stop();
  const { host } = await elect();
  expect(host.gate.epoch).toBeGreaterThan(firstEpoch);
  const read = await call(host, { op: "get" });
  expect([read?.code, [...(read?.value ?? [])], read?.version]).toEqual(["ok", [7], put?.version]);
  for (const op of ["lock", "list", "watch", "touch"] as const)
    expect((await call(host, { op }))?.code).toBe("INVALID_ARGUMENT");
  expect(failures).toEqual([]);
});

it("imports no feature, directly or through another module", () => {
  const files = new Set([import.meta.filename]);
  for (const file of files)
    for (const [, path = ""] of readFileSync(file, "utf8").matchAll(/(?:from |import\()"([#.][^"]+)"/g))
      files.add(path.startsWith("#") ? join(root, `${path.slice(1)}.ts`) : join(dirname(file), path));
  const folders = [...files].flatMap((file) => /^services.(\w+)/.exec(relative(root, file))?.[1] ?? []);
  expect(new Set(folders)).toEqual(new Set(["consensus", "runtime", "storage", "types"]));
});
