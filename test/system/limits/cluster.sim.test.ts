/** The rows "Cluster" and "Load on a node" of docs/reference/LIMITS.md. */
import { assert } from "vitest";
import {
  type ClusterState,
  type EnsembleInfo,
  ensembleNamed,
  newCluster,
  rootEnsemble,
  rootModifierName,
} from "#protocol/cluster/cluster-state";
import type { UserRights } from "#services/types/public-types";
import { defaultSettings, makeSettings } from "#protocol/settings";
import { rootModifier } from "#services/cluster/manager/root";
import { decodeState, encodeRequest, encodeState } from "#services/cluster/manager/state-codec";
import { encodeModification } from "#services/consensus/leader/modifiers";
import { internalGet } from "#services/consensus/leader/operation";
import type { Result } from "#services/consensus/leader/results";
import { settingsFor } from "#services/node/value-limit";
import { maxLookups, Quota } from "#services/runtime/quota";
import { DiskSpace } from "#services/storage/space/disk-space";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import { describeLong } from "#test/support/long";
import { VirtualClock } from "#test/support/virtual-clock";
import { LeaderHarness } from "../../services/consensus/leader-harness.ts";
import { startRing } from "../../services/ring/ring-cluster.ts";
import { TestCluster } from "../../services/node/cluster.ts";
import { padIndex } from "#test/services/node/large-index";
import { oneNode, throwFailures, times } from "./one-node.ts";
import { checkNodeOptions } from "#api/wiring/validate";
import { limit } from "./rows.ts";

const nodeOptions = { name: "n0", cluster: "c", dataDir: "unused" };

limit("members of an ensemble", async ({ figure, at, past }) => {
  const names = times(figure() + 1, (n) => `n${n}`);
  const members = names.slice(0, -1);
  const cluster = new TestCluster(names, { ensembles: [], first: names.slice(0, 1) });
  await cluster.result(Promise.all(cluster.start().map(({ node }) => node.whenJoined({ timeoutMs: 60_000 }))), 60_000);
  const client = cluster.client();
  await at(cluster.result(client.admin.createEnsemble("demo", { members })));
  await at(cluster.result(client.ensemble("demo").put("k", 1)));
  await past(cluster.result(client.admin.createEnsemble("other", { members: names })));
  await past(cluster.result(client.admin.updateMembers("demo", [{ remove: "n0" }, { add: `n${figure()}` }])));
  await at(() => checkNodeOptions({ ...nodeOptions, ensembles: { fixed: { members } } }));
  await past(() => checkNodeOptions({ ...nodeOptions, ensembles: { fixed: { members: names } } }), figure(), "CONFIG");
});

limit("nodes in `members` or `join`", async ({ figure, at, past }) => {
  for (const option of ["members", "join"]) {
    const check = (count: number) => () => checkNodeOptions({ ...nodeOptions, [option]: times(count, (n) => `n${n}`) });
    await at(check(figure()));
    await past(check(figure() + 1));
  }
});

limit("replicas of a placed ensemble", async ({ figure, at, past }) => {
  const names = times(figure() + 1, (n) => `n${n}`);
  const cluster = new TestCluster(names, { ensembles: [], first: names.slice(0, 1) });
  await cluster.result(Promise.all(cluster.start().map(({ node }) => node.whenJoined({ timeoutMs: 60_000 }))), 60_000);
  const client = cluster.client();
  await at(cluster.result(client.admin.createEnsemble("demo", { replicas: figure() })));
  await at(cluster.result(client.ensemble("demo").put("k", 1)));
  await past(cluster.result(client.admin.createEnsemble("other", { replicas: figure() + 1 })));
  await past(cluster.result(client.admin.place("demo", { replicas: figure() + 1 })));
});

limit("data on a node", async ({ figure, at, past }) => {
  const clock = new VirtualClock();
  const size = { freeBytes: 2 ** 39, totalBytes: 2 ** 40 };
  const space = new DiskSpace({ volume: () => size, clock, reserveBytes: defaultSettings.diskReserveBytes });
  const { store, end } = await oneNode({ clock, space: () => space });
  const putWith = async (freeBytes: number): Promise<unknown> => {
    size.freeBytes = freeBytes;
    // A change of the free space counts once it has lasted for some seconds.
    for (let tick = 0; tick < 20; tick += 1) await clock.advance(250).then(() => space.tick());
    return end(store.put("k", 1));
  };
  await at(putWith(figure() + 1));
  await past(putWith(figure() - 1), "reserve|full");
});

limit("memory limit of a node", async ({ figure, at, past }) => {
  const settingsWith = async (memoryLimitBytes: number) => makeSettings({ memoryLimitBytes });
  await at(settingsWith(figure()));
  await past(settingsWith(figure() - 1), String(figure()));
});

limit("index of an ensemble", async ({ figure, at, past }) => {
  const { cluster, store, end } = await oneNode();
  padIndex(cluster.member("n1").storage, "demo", figure() - 1);
  await at(end(store.put("last", 1)));
  await past(end(store.put("one more", 1)), `${figure() / 2 ** 30} GiB`);
  await at(end(store.put("last", 2)));
});

limit("nodes and ensembles", async ({ figure, at, past }) => {
  const root = new LeaderHarness(settingsFor(rootEnsemble, defaultSettings), ["a"]);
  root.modifiers.set(rootModifierName, rootModifier);
  root.renew();
  const first = newCluster(
    "c",
    ["n1", "n2", "n3"].map((name) => ({ name, instance: "0123456789abcdef" })),
  );
  const command = { type: "createEnsemble", name: "accounts", members: ["n1", "n2", "n3"], options: "{}" } as const;
  const argument = encodeRequest({ cluster: "c", command });
  const grown = (state: ClusterState): Uint8Array => rootModifier(encodeState(state), argument, { epoch: 9, seq: 9 });
  const ensembleBytes = grown(first).length - encodeState(first).length;
  assert.approximately(ensembleBytes, figure(1), 50);

  // A node would start the 40,000 ensembles of a full state. So a leader runs alone, on a state with fewer ensembles that have long options.
  const model = ensembleNamed(decodeState(grown(first)), "accounts") as EnsembleInfo;
  const withOptions = (length: number, count = 2100): ClusterState => {
    const options = (n: number): string => "{}".padEnd(2 + Math.floor((length + n) / count));
    const fillers = times(count, (n) => ({ ...model, name: `e${String(n).padStart(4, "0")}`, options: options(n) }));
    return { ...first, ensembles: [...fillers, ...first.ensembles] };
  };
  const create = async (bytes: number): Promise<void> => {
    const initial = encodeState(withOptions(bytes - grown(withOptions(0)).length));
    const value = encodeModification({ name: rootModifierName, argument, initial });
    const request = { ...internalGet, id: 1, op: "modify", key: `state${bytes}`, value } as const;
    const result = new Promise<Result>((respond) => root.leader.submit({ request, deadline: Infinity, respond }));
    await root.clock.settle();
    throwFailures([await result]);
  };
  await at(create(figure()));
  await past(create(figure() + 1));
});

describeLong(() => {
  limit("partitions of the ring", async ({ figure, at, past }) => {
    const { client, end } = await oneNode({ settings: { ringPartitions: figure() } });
    const [ring, n] = [client.ring("b"), figure()];
    await at(end(ring.put("k", 1, { n, w: n })));
    await at(end(ring.get("k", { n, r: n })));
    await past(end(ring.put("k", 1, { n: n + 1, w: 1 })));
    await past(end(ring.put("k", 1, { n, w: n + 1 })));
    await past(end(ring.get("k", { n, r: n + 1 })));
    await past(() => makeSettings({ ringPartitions: 2 * n }), n, "CONFIG");
  });
});

const patternOf = (length: number): string => "demo/".padEnd(length, "p");

async function accessSetter(): Promise<(user: string, rights: UserRights | null) => Promise<unknown>> {
  const { client, end } = await oneNode();
  return (user, rights) => end(client.admin.setAccess(user, rights));
}

limit("one pattern", async ({ figure, at, past }) => {
  const setAccess = await accessSetter();
  await at(setAccess("u", { read: [patternOf(figure())] }));
  await past(setAccess("u", { read: [patternOf(figure() + 1)] }));
});

limit("rights of one user", async ({ figure, at, past }) => {
  const setAccess = await accessSetter();
  const rightsOf = (length: number): UserRights => {
    const read = times(3, () => patternOf(1000));
    return { read, write: [patternOf(length - JSON.stringify({ read, write: [""] }).length)] };
  };
  await at(setAccess("u".repeat(64), rightsOf(figure())));
  await past(setAccess("u", rightsOf(figure() + 1)));
});

limit("all access rules", async ({ figure, at, past }) => {
  // The pattern `*` is stored as an empty text, so it adds only to the JSON.
  const cases = [
    {
      most: figure(0),
      read: [patternOf(1000)],
      sizeOf: (rules: Rule[]) => rules.flatMap(({ name, read }) => [name, ...read]).join("").length,
    },
    { most: figure(1), read: times(300, () => ""), sizeOf: (rules: Rule[]) => JSON.stringify(rules).length },
  ];
  for (const { most, read, sizeOf } of cases) {
    const setAccess = await accessSetter();
    const set = (rule: Rule) => setAccess(rule.name, { read: rule.read.map((scope) => scope || "*") });
    const rules: Rule[] = [{ name: "nodes", read: [], write: [] }];
    while (most - sizeOf(rules) > 4000) {
      rules.push({ name: `u${rules.length}`, read: [...read, ...read, ...read], write: [] });
      await set(rules.at(-1) as Rule);
    }
    const last = (extra: number): Rule => {
      const rest = most + extra - sizeOf([...rules, { name: "z", read: ["", "", "", ""], write: [] }]);
      return { name: "z", read: times(4, (n) => patternOf(Math.floor((rest + n) / 4))), write: [] };
    };
    await past(set(last(1)), most);
    await at(set(last(0)));
  }
});

interface Rule {
  readonly name: string;
  readonly read: string[];
  readonly write: string[];
}

limit("queued requests for one key", async ({ figure, at, past }) => {
  const { cluster, send } = await oneNode();
  cluster.commitMs = 100;
  // The put runs, and the reads wait behind it.
  const wait = send([{ op: "put", value: Uint8Array.of(1) }, ...times(figure() + 1, () => ({}))]);
  const responses = await wait();
  await at(() => throwFailures(responses.slice(0, -1)));
  await past(() => throwFailures(responses.slice(-1)));
});

limit("open requests at the leader of an ensemble", async ({ figure, at, past }) => {
  const { cluster, send } = await oneNode();
  // Larger values would meet the limit of one user first.
  const value = new Uint8Array(4096 - figure(1));
  const puts = times(figure(0) / 4096 + 1, (n) => ({ op: "put", key: `k${n % 16}`, value }) as const);
  cluster.commitMs = 10;
  const responses = await send([...puts, { op: "get", key: "idle", value: null }], 100)();
  await at(() => throwFailures(responses.slice(0, -2)));
  await past(() => throwFailures(responses.slice(-2, -1)), `${figure(0) / 2 ** 20} MiB`);
  await at(() => throwFailures(responses.slice(-1), "absent"));
  await at(async () => throwFailures(await send(puts.slice(0, 1))()));
});

limit("unfinished writes of one user", async ({ figure, at, past }) => {
  const { cluster, send } = await oneNode();
  const value = new Uint8Array(2 ** 19);
  const large = times(figure(1) / value.length, (n) => ({ op: "put", key: `k${n}`, value }) as const);
  cluster.commitMs = 10;
  const responses = await send([...large, { op: "put", value: new Uint8Array(4097) }], 1)();
  await at(() => throwFailures(responses.slice(0, -1)));
  await past(() => throwFailures(responses.slice(-1)), `${figure(1) / 2 ** 20} MiB`);
});

describeLong(() => {
  limit("unfinished writes of one user", async ({ figure, at, past }) => {
    // A write is unfinished until its client confirms the response, which these requests never do.
    const { flood } = await oneNode();
    const write = (n: number) =>
      ({ op: "update", key: `k${n % 1000}`, version: "1.1", value: Uint8Array.of(1) }) as const;
    await at(flood(figure(0), write, "PRECONDITION_FAILED"));
    await past(flood(1, write, "PRECONDITION_FAILED"));
  });
});

describeLong(() => {
  limit("concurrent requests to the ring", async ({ figure, at, past }) => {
    const clock = new VirtualClock();
    let waiting: (() => void)[] | null = null;
    const defer = (write: () => void) => void (waiting?.push(write) ?? clock.setTimer(write, 1));
    const cluster = await startRing(["n1"], { clock, store: (_, disk) => new MemoryVnodeStore({ disk, defer }) });
    const rings = times(figure() / 500 + 1, (n) => cluster.client(`c${n}`).ring("b"));
    const options = { n: 1, w: 1, timeoutMs: 60_000 };
    await cluster.result(Promise.all(rings.map((ring) => ring.put("k", 1, options))));
    const writes: (() => void)[] = (waiting = []);
    const all = Promise.all(rings.slice(1).flatMap((ring, c) => times(500, (n) => ring.put(`${c}/${n}`, 1, options))));
    await cluster.clock.advance(20);
    await past(cluster.result((rings[0] as (typeof rings)[0]).put("more", 1, { ...options, timeoutMs: 50 })));
    waiting = null;
    for (const write of writes) write();
    await at(cluster.result(all));
  });
});

limit("users that are active", async ({ figure, at }) => {
  const quota = new Quota(new VirtualClock());
  const spend = (user: string): boolean => times(maxLookups, () => quota.mayLocate(user)).every(Boolean);
  await at(() =>
    assert.notInclude(
      times(figure(), (n) => spend(`u${n}`)),
      false,
    ),
  );
  assert.deepEqual([spend("further"), quota.mayLocate("another")], [true, false]);
});
