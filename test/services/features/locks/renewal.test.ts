// @module-tag slow
/** The leader decides whether a grant is renewed, so the rules hold for a client that checks nothing. Time is virtual. */
import { expect, it } from "vitest";
import { lockKey, writeRenewal } from "#protocol/operations/lock";
import { internalsOf } from "#services/cluster/client-internals";
import { DetachedLocks } from "#services/features/locks/client/detached-locks";
import { commandOf, throwFailure } from "#services/rpc/command";
import { secured } from "../../node/access/secured.ts";
import { codeOf, watched } from "./clients.ts";

const claim = { name: "job", ttlMs: 6000, session: "session", id: "claim", mark: "AA==" };
const holds = { lock: lockKey("lock", claim.name), id: claim.id };
const options = { timeoutMs: 20_000 };

async function begin() {
  const { cluster, end, ops, setAccess, store } = await secured({ alice: { write: ["*"] } });
  const bus = cluster.network.bus("alice", "1", "alice");
  const { ports } = internalsOf(cluster.client("alice", { bus }));
  const locks = new DetachedLocks("demo", ports);
  const grant = { ...claim, ...(await end(locks.acquire(claim, options))) };
  await cluster.clock.advance(500);
  const renewDirectly = (more: object = { holds }): Promise<string> => {
    const value = writeRenewal({ ttlMs: claim.ttlMs, knownGrants: [], ...more });
    const command = commandOf("demo", "renew", lockKey("session", claim.session), { value });
    return codeOf(
      cluster,
      ports.requests.call(command, options, (response) => throwFailure(response)),
    );
  };
  const crashLeader = async (): Promise<string> => {
    const { name } = await cluster.serving();
    cluster.kill(name);
    return name;
  };
  const recover = async (): Promise<void> => {
    for (const node of ["n1", "n2"]) cluster.kill(node);
    await cluster.clock.advance(3000);
    for (const ensemble of ["root", "demo"]) await end(ops.admin.recover(ensemble, "n3"));
  };
  const renew = (): Promise<string> => codeOf(cluster, locks.renew(grant, options), 2000);
  return { cluster, end, setAccess, store, locks, renew, renewDirectly, crashLeader, recover };
}

type Story = Awaited<ReturnType<typeof begin>>;
const losses: [string, (story: Story) => Promise<unknown>, string][] = [
  ["released", ({ end, locks }) => end(locks.release(claim, options)), "LOCK_LOST"],
  ["expired", ({ cluster }) => cluster.clock.advance(7000), "LOCK_LOST"],
  ["from before a recovery", ({ recover }) => recover(), "LOCK_LOST"],
  ["beyond the user's rights", ({ setAccess }) => setAccess("alice", { read: ["*"], write: ["demo/x*"] }), "FORBIDDEN"],
];

it.each(losses)("the leader does not renew a grant that is %s (L6, L13)", async (_, lose, code) => {
  const story = await begin();
  expect(await story.renewDirectly()).toBe("ok");
  await lose(story);
  expect(await story.renewDirectly()).toBe(code);
});

it.each(losses)("a gateway reports a grant that is %s as lost, at once", async (_, lose) => {
  const story = await begin();
  expect(await story.renew()).toBe("ok");
  await lose(story);
  expect(await story.renew()).toBe("LOCK_LOST");
});

it("a new leader renews a grant that it has not read yet", async () => {
  const { crashLeader, renewDirectly } = await begin();
  await crashLeader();
  expect(await renewDirectly()).toBe("ok");
});

it("an expired grant stays lost, at a leader that has not read it and at the next one (L6)", async () => {
  const { cluster, crashLeader, renewDirectly } = await begin();
  const crashed = await crashLeader();
  await cluster.clock.advance(2000);
  cluster.start([crashed]);
  await cluster.clock.advance(7000);
  expect(await renewDirectly()).toBe("LOCK_LOST");
  await crashLeader();
  expect(await renewDirectly()).toBe("LOCK_LOST");
});

it("a client that knows nothing of recoveries cannot keep a lock from before one (L6)", async () => {
  const { cluster, store, recover, renewDirectly } = await begin();
  await recover();
  const waiter = watched(store.acquire(claim.name));
  const codes = new Set<string>();
  for (let second = 0; second < 9 && !waiter.isOver(); second += 1) {
    codes.add(await renewDirectly({}));
    await cluster.clock.advance(1000);
  }
  expect([[...codes].slice(0, 2), waiter.isOver()]).toEqual([["ok", "LOCK_LOST"], true]);
});

it("a claim that has not heard of its grant before a recovery gets a new one", async () => {
  const { end, store, locks, recover, renewDirectly } = await begin();
  await recover();
  await renewDirectly({});
  await end(store.acquire(claim.name, { ifAvailable: true }));
  const { token } = await end(locks.acquire(claim, options), 2000);
  expect(await end(locks.renew({ ...claim, token }, options))).toBeGreaterThan(0);
});

it("a renewal of a gateway is one request (L11)", async () => {
  const { cluster, renew } = await begin();
  let requests = 0;
  cluster.loses = (_, { sender, messages }) => {
    if (sender === "alice") requests += messages.filter(({ type }) => type === "request").length;
    return false;
  };
  expect([await renew(), requests]).toEqual(["ok", 1]);
});

it.each([null, "job", { lock: "job", id: "claim" }, { lock: holds.lock }])(
  "the condition %j is refused",
  async (condition) => {
    const { renewDirectly } = await begin();
    expect(await renewDirectly({ holds: condition })).toBe("INVALID_ARGUMENT");
  },
);
