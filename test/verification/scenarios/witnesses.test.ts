/** Gets that witnesses confirm, over whole nodes on virtual time. Source: PROTOCOL R35, decision 0046. */
import { describe, expect, test } from "vitest";
import type { NamedWitnesses } from "#protocol/consensus/witnesses";
import { nodeOf } from "#protocol/identifiers";
import type { Message } from "#protocol/messages";
import { isOf, Script } from "../planted/script.ts";
import { beginStory, type SerialClient, type Story, type StoryOptions } from "./story.ts";

interface Scene {
  readonly s: Story;
  readonly script: Script;
  readonly reader: SerialClient;
  readonly leader: string;
  /** The messages that were sent so far. */
  readonly sent: Message[];
  /** Returns the nodes that the last get has named. */
  readonly witnesses: () => string[];
}

const lastNamed = (sent: readonly Message[]): NamedWitnesses | undefined =>
  sent.findLast((one) => one.type === "witnesses");

/** The reader has read "old", and knows its witnesses. Any two processes are `roundTripMs` apart. */
async function begin(seed: string, options: StoryOptions = {}, roundTripMs = 2): Promise<Scene> {
  const s = beginStory(seed, options);
  const { network } = s.cluster;
  network.conditions = { ...network.conditions, minDelayUs: roundTripMs * 500, meanDelayUs: 0 };
  const script = new Script(s.cluster);
  const sent: Message[] = [];
  s.cluster.taps.push({ published: (_, __, { messages }) => void sent.push(...messages) });
  await s.leader();
  await s.wait(1500);
  const reader = s.client(20_000);
  await reader.put("k", "old");
  for (let n = 0; n < 3; n += 1) expect(await reader.get("k")).toBe("old");
  const witnesses = (): string[] => lastNamed(sent)?.witnesses.map(({ peer }) => nodeOf(peer)) ?? [];
  return { s, script, reader, leader: await s.leader(), sent, witnesses };
}

async function timeOfGet({ s, reader }: Pick<Scene, "s" | "reader">): Promise<number> {
  const beganMs = s.nowMs;
  expect(await reader.get("k")).toBe("old");
  return Math.round(s.nowMs - beganMs);
}

describe("a get with round trips of 30 ms", () => {
  test.each([3, 5])("takes one of them with %i members, and costs no epoch check", async (nodes) => {
    const scene = await begin("one round trip", { nodes }, 30);
    scene.sent.length = 0;
    expect(await timeOfGet(scene)).toBe(30);
    expect(scene.sent.filter(isOf("witnessQuestion", "checkEpoch")).map(({ type }) => type)).toEqual(
      Array.from({ length: nodes >> 1 }, () => "witnessQuestion"),
    );
  });

  test("takes one more for a new client's search", async () => {
    const { s } = await begin("first get", {}, 30);
    expect(await timeOfGet({ s, reader: s.client() })).toBe(60);
  });

  test.each<[string, (s: Story, name: string) => void]>([
    ["hangs", (s, name) => s.cluster.pause(name, "standstill")],
    ["dies", (s, name) => s.cluster.crash(name)],
  ])("is late once, and does not fail, when its witness %s", async (_, fail) => {
    const scene = await begin("lost witness", {}, 30);
    fail(scene.s, scene.witnesses()[0] ?? "");
    expect(await timeOfGet(scene)).toBeLessThan(200);
    for (let n = 0; n < 80; n += 1) expect(await timeOfGet(scene)).toBe(30);
  });

  test.each([
    [3, 0],
    [5, 0],
    [5, 1],
  ])("takes two if, among %i members, its witness %i hangs while the client is quiet", async (nodes, at) => {
    const scene = await begin("quiet client", { nodes }, 30);
    scene.s.cluster.pause(scene.witnesses()[at] ?? "", "standstill");
    await scene.s.wait(3000);
    expect([await timeOfGet(scene), await timeOfGet(scene)]).toEqual([60, 30]);
  });

  test("takes two while the client reaches only the leader, and one again afterwards", async () => {
    const scene = await begin("no witness", {}, 30);
    const { s, script, reader, leader } = scene;
    for (const name of s.cluster.nodeNames) if (name !== leader) script.cut(name, reader.client.name);
    for (let n = 0; n < 2; n += 1) await timeOfGet(scene);
    expect(await timeOfGet(scene)).toBe(60);
    script.heal();
    await s.wait(1100);
    await timeOfGet(scene);
    expect(await timeOfGet(scene)).toBe(30);
  });

  test("goes to the nearest witness", async () => {
    const scene = await begin("nearest", {}, 30);
    const [far = ""] = scene.witnesses();
    const release = scene.script.hold({ from: [far], holding: isOf("witnessed") });
    scene.script.after(35, release);
    expect(await timeOfGet(scene)).toBe(50);
    expect([await timeOfGet(scene), scene.witnesses().includes(far)]).toEqual([30, false]);
  });

  test.each<[string, (scene: Scene) => Promise<unknown>]>([
    ["a handover", ({ s, reader }) => s.settle(reader.client.api.admin.stepDown("demo"))],
    ["the replacement of its witness", ({ s, witnesses }) => s.change("+n4", `-${witnesses()[0]}`)],
    ["a change from three members to five", ({ s }) => s.change("+n4", "+n5")],
  ])("takes one again after %s", async (_, change) => {
    const scene = await begin("learns", { nodes: 5, members: ["n1", "n2", "n3"] }, 30);
    await change(scene);
    await scene.s.wait(1500);
    for (let n = 0; n < 2; n += 1) await timeOfGet(scene);
    expect(await timeOfGet(scene)).toBe(30);
  });

  test("asks no witness of a leader that trusts its lease", async () => {
    const scene = await begin("lease", { settings: { trustLease: true } }, 30);
    expect([await timeOfGet(scene), scene.sent.some(isOf("witnessQuestion", "checkEpoch"))]).toEqual([30, false]);
  });
});

describe("a leader that wakes from a pause with stopped clocks returns no old value", () => {
  /** Pauses these nodes, and lets the others elect a leader and write "new". */
  async function replace({ s, script, leader }: Scene, paused: readonly string[]): Promise<void> {
    for (const name of paused) {
      for (const other of s.cluster.nodeNames) if (!paused.includes(other)) script.cut(name, other);
      s.cluster.pause(name, "standstill");
    }
    await s.leader(leader);
    await s.client().put("k", "new");
    for (const name of paused) s.cluster.resume(name);
  }

  async function read({ script, reader }: Scene): Promise<string | undefined> {
    script.after(1000, () => script.heal());
    return reader.get("k");
  }

  test("if its witness follows the next leader", async () => {
    const scene = await begin("no");
    await replace(scene, [scene.leader]);
    expect(await read(scene)).toBe("new");
  });

  test("if only the answers to earlier questions arrive", async () => {
    const scene = await begin("again");
    const release = scene.script.hold({ holding: isOf("witnessed") });
    await scene.reader.get("k");
    await replace(scene, [scene.leader]);
    scene.script.after(1, () => {
      release();
      scene.script.lose({ holding: isOf("witnessed") });
    });
    expect(await read(scene)).toBe("new");
  });

  test("if one of two witnesses was paused with it", async () => {
    const scene = await begin("five", { nodes: 5 });
    await replace(scene, [scene.leader, ...scene.witnesses().slice(0, 1)]);
    expect(await read(scene)).toBe("new");
  });

  test("if its client still names the one witness of three members, which have become five", async () => {
    const scene = await begin("grown", { nodes: 5, members: ["n1", "n2", "n3"] });
    expect(await scene.s.change("+n4", "+n5")).toBe("ok");
    await replace(scene, [scene.leader, ...scene.witnesses()]);
    expect(await read(scene)).toBe("new");
  });

  test("if its witness runs on a copy from before the election, and follows it again", async () => {
    const scene = await begin("old copy", { settings: { quorumTimeoutMs: 2000, directoryAgeMs: 600_000 } });
    const { s, script, leader, sent } = scene;
    const [witness = ""] = scene.witnesses();
    const copy = s.cluster.host(witness).disk.copy();
    await replace(scene, [leader]);
    script.heal();
    for (const name of s.cluster.nodeNames) if (name !== leader && name !== witness) s.cluster.crash(name);
    script.lose({ from: [witness], holding: (one) => one.type === "hello" && !one.isBeginning });
    s.cluster.crash(witness);
    s.cluster.replaceDisk(witness, copy);
    s.cluster.start(witness);
    await s.until("the copy follows", () => s.stateOf(witness).startsWith("following"));
    sent.length = 0;
    const value = scene.reader.ensemble.get("k", { timeoutMs: 100 });
    await expect(s.settle(value)).rejects.toMatchObject({ code: "TIMEOUT" });
    expect(sent).toContainEqual(expect.objectContaining({ type: "witnessed", follows: true }));
    expect(sent).toContainEqual(expect.objectContaining({ type: "response", code: "ok" }));
  });
});

describe("the comparisons", () => {
  /** Sends messages to a node as the reader. @returns all that is sent in the next 10 ms. */
  async function tell({ s, reader, sent }: Scene, node: string, ...messages: Message[]): Promise<Message[]> {
    reader.client.bus.publish({ kind: "client", node }, messages);
    sent.length = 0;
    await s.wait(10);
    return sent;
  }

  test("of a witness refuse another generation, epoch, leader, boot of the leader, or incarnation", async () => {
    const scene = await begin("question");
    const question = scene.sent.findLast((one) => one.type === "witnessQuestion");
    if (question === undefined) throw new Error("no witness was asked");
    const { epoch, leader, to } = question;
    const changes = [
      {},
      { ensemble: "demo.77" },
      { epoch: epoch + 1 },
      { leader: `${leader}#9` },
      { leaderBoot: "b" },
      { to: `${to}#9` },
    ];
    const answers = await tell(scene, nodeOf(to), ...changes.map((change) => ({ ...question, ...change })));
    expect(answers.flatMap((one) => (one.type === "witnessed" ? one.follows : []))).toEqual(
      changes.map((_, at) => at === 0),
    );
  });

  test("of a leader count no other generation, epoch or boot, no stranger, and spare only gets", async () => {
    const scene = await begin("named");
    const named = lastNamed(scene.sent);
    const get = scene.sent.findLast((one) => one.type === "request");
    const [witness] = named?.witnesses ?? [];
    if (named === undefined || get === undefined || witness === undefined) throw new Error("no witness was named");
    const checks = async (change: Partial<NamedWitnesses>, op = get.op): Promise<boolean> =>
      (await tell(scene, scene.leader, { ...named, ...change }, { ...get, op })).some(isOf("checkEpoch"));
    expect(await checks({})).toBe(false);
    expect(await checks({}, "settle")).toBe(true);
    const others = [[], [{ ...witness, boot: "b" }], [{ ...witness, peer: `${witness.peer}#9` }]];
    for (const change of [
      { ensemble: "demo.77" },
      { epoch: named.epoch - 1 },
      ...others.map((witnesses) => ({ witnesses })),
    ])
      expect([change, await checks(change)]).toEqual([change, true]);
  });

  test("of a client take no yes from outside the leader's cluster", async () => {
    const scene = await begin("stranger");
    const { network } = scene.s.cluster;
    const send = network.send.bind(network);
    network.send = (from, channel, batch) => {
      const cluster = batch.cluster === "" ? "other" : "";
      send(from, channel, batch.messages.some(isOf("witnessed")) ? { ...batch, cluster } : batch);
    };
    scene.sent.length = 0;
    await timeOfGet(scene);
    expect(scene.sent.some(isOf("checkEpoch"))).toBe(true);
  });
});

test.each([
  [0.2, 0],
  [30, 1],
])(
  "many clients whose gets queue at a leader with round trips of %d ms name %d witnesses",
  async (roundTripMs, count) => {
    const { s, sent } = await begin("crowd", {}, roundTripMs);
    // A turn lasts 10 µs, so that frames of one instant share it.
    const { time } = s.cluster;
    time.defer = (run) => void time.after(10, run);
    const clients = Array.from({ length: 60 }, () => s.client());
    const readAll = async (): Promise<void> => {
      sent.length = 0;
      await s.settle(Promise.all(clients.map(({ ensemble }) => ensemble.get("k"))));
    };
    for (let n = 0; n < 5; n += 1) await readAll();
    expect(sent.filter(isOf("witnessQuestion"))).toHaveLength(count * clients.length);
    await s.wait(2100);
    for (let n = 0; n < 3; n += 1) await s.settle(clients[0]?.ensemble.get("k") ?? Promise.resolve(undefined));
    expect(lastNamed(sent)?.witnesses).toHaveLength(1);
  },
);
