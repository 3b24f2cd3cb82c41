/** When a peer trusts its data, and who may read it. Source: docs/internals/decisions/0015; PROTOCOL R12, R20, R21, P21. */
import { describe, expect, it } from "vitest";
import { initialFact, type Fact, type Joined } from "#protocol/consensus/fact";
import * as views from "#protocol/consensus/views";
import { answersOf, factOf, PeerHarness, type Effect } from "./peer-harness.ts";

const copies = (effects: readonly Effect[]) => effects.filter(({ type }) => type === "startExchange");
const endCopy = (peer: PeerHarness) => peer.send({ type: "exchangeComplete", job: peer.context.job });
const change = (fact: Fact, view: readonly string[]): Fact =>
  views.clearPending(views.settleViews(views.joinViews(views.proposeViews(fact, view))));
const one = factOf(4, 1, "b", [["a", "b", "c"]]);
/** `a` was removed and added again. */
const since: Fact = { ...change(change(one, ["b", "c", "d"]), ["a", "b", "c"]), epoch: 5, seq: 1 };

describe("a peer that was removed and added again without hearing of it", () => {
  const following = (): PeerHarness => {
    const peer = new PeerHarness().toFollowing("b", 4);
    peer.commit("b", one);
    endCopy(peer);
    expect(peer.context.trusted).toBe(true);
    peer.prepare("b", 5);
    peer.newEpoch("b", 5);
    return peer;
  };

  it("is not trusted when its leader's commit says so, and copies the leader again", () => {
    const peer = following();
    const { job } = peer.context;
    expect(copies(peer.commit("b", since))[0]?.params).toMatchObject({ trusted: false });
    peer.send({ type: "exchangeComplete", job });
    expect(peer.context.trusted).toBe(false);
    endCopy(peer);
    expect(peer.context.trusted).toBe(true);
    expect(copies(peer.commit("b", since))).toHaveLength(0);
  });

  it("does not let a new leader read its data, before it has heard of the change itself", () => {
    const peer = following();
    const asked = (joined: readonly Joined[]): unknown =>
      answersOf(peer.send({ type: "exchange", from: "b", req: 1, epoch: 5, sync: true, joined, at: 0 }))[0]?.body;
    expect(asked([])).toEqual({ kind: "exchanging" });
    expect(asked(since.joined)).toEqual({ kind: "nack", reason: "untrusted" });
  });

  it("does not lead, although a quorum has promised", async () => {
    const peer = new PeerHarness().toElection({ promised: { epoch: 4, candidate: "b" }, fact: one });
    await peer.pass(peer.context.settings.electionJitterMs + 1);
    peer.answer("b", { kind: "promise", fact: since });
    expect(peer.state).toBe("probe");
    expect(peer.context).toMatchObject({ trusted: false, fact: since });
  });

  it("waits for a leader when a probe shows it", () => {
    const peer = new PeerHarness().toProbe({ promised: { epoch: 4, candidate: "b" }, fact: one });
    peer.endLeasePromise();
    peer.probed("b", "", 5, since);
    expect(peer.state).toBe("exchange");
  });
});

describe("a new member that votes before it has heard of the change that added it", () => {
  const voter = (epoch: number): PeerHarness => {
    const peer = new PeerHarness();
    peer.ready({ fact: initialFact([]) });
    peer.endLeasePromise();
    peer.prepare("b", epoch);
    peer.newEpoch("b", epoch);
    return peer;
  };
  const addedIn = (epoch: number): Fact => ({ ...since, epoch: 7, joined: [{ peer: "a", vsn: { epoch, seq: 3 } }] });

  it("is trusted: it holds nothing from before", () => {
    const peer = voter(7);
    peer.commit("b", addedIn(5));
    expect(peer.context).toMatchObject({ trusted: true, fact: { epoch: 7 } });
  });

  it("is not trusted if it was added after that: it was a member before, and may hold what was deleted", () => {
    const peer = voter(6);
    peer.prepare("b", 7);
    peer.newEpoch("b", 7);
    peer.commit("b", addedIn(6));
    expect(peer.context.trusted).toBe(false);
  });
});

describe("a member that has lost data", () => {
  it("waits for a leader instead of standing for election, and votes", async () => {
    const peer = new PeerHarness().toExchange();
    expect(peer.state).toBe("exchange");
    await peer.pass(peer.context.settings.probeDelayMs);
    expect(peer.state).toBe("probe");
    expect(answersOf(peer.prepare("b", 7))[0]?.body.kind).toBe("promise");
  });

  it("keeps its trust when its own disk gives everything back, and loses it otherwise", () => {
    for (const isWhole of [true, false]) {
      const peer = new PeerHarness().toRepair();
      peer.send({ type: "repairComplete", job: peer.context.job, isWhole });
      expect([peer.state, peer.context.trusted]).toEqual(isWhole ? ["probe", true] : ["exchange", false]);
    }
  });

  it("does not get its trust back from its own disk", () => {
    const peer = new PeerHarness().toProbe({ trusted: false });
    peer.send({ type: "treeCorrupted", reason: "test" });
    peer.send({ type: "repairComplete", job: peer.context.job, isWhole: true });
    expect([peer.state, peer.context.trusted]).toEqual(["exchange", false]);
  });

  it("tries to copy its leader again when that does not serve yet, and keeps following", async () => {
    const peer = new PeerHarness().toFollowing("b", 5);
    peer.send({ type: "exchangeFailed", job: peer.context.job, reason: "state" });
    expect(peer.is({ following: { tree: "waiting" } })).toBe(true);
    expect(copies(await peer.pass(peer.context.settings.probeDelayMs))).toHaveLength(1);
  });
});

describe("R12: when a member of a new view has everything", () => {
  const before = factOf(5, 1, "b", [["a", "b", "c"]]);
  const joint = views.joinViews(views.proposeViews(before, ["a", "b", "d"]));
  const saidOf = (peer: PeerHarness, fact: Fact): unknown => {
    const [answer] = answersOf(peer.commit("b", fact));
    return answer?.body.kind === "granted" ? answer.body.copied : answer?.body.kind;
  };

  it("its copy of the leader must begin after it has accepted the joint views in this epoch", () => {
    const peer = new PeerHarness().toFollowing("b", 5);
    expect(saidOf(peer, before)).toBe(0);
    endCopy(peer);
    const again = copies(peer.commit("b", joint));
    expect(again).toHaveLength(1);
    expect(saidOf(peer, joint)).toBe(0);
    endCopy(peer);
    expect(saidOf(peer, joint)).toBe(joint.seq);
    peer.send({ type: "objectsDamaged" });
    expect(saidOf(peer, joint)).toBe(0);
  });

  it("a copy of an earlier leader does not count", () => {
    const peer = new PeerHarness().toFollowing("b", 5);
    peer.commit("b", joint);
    endCopy(peer);
    const [later] = answersOf(peer.commit("c", { ...joint, epoch: 6, seq: 1, leader: "c" }));
    expect(later?.body).toMatchObject({ kind: "granted", copied: 0 });
  });

  it("a member in repair does not say that it has everything", () => {
    const peer = new PeerHarness().toFollowing("b", 5);
    peer.commit("b", joint);
    endCopy(peer);
    expect(saidOf(peer, joint)).toBe(joint.seq);
    peer.send({ type: "treeCorrupted", reason: "its disk lost everything" });
    expect(saidOf(peer, joint)).toBe(0);
  });
});

describe("R11: the wait after a restart", () => {
  it("is the longest lease that was granted, whatever the settings say now", () => {
    const peer = new PeerHarness({ settings: { leaseMs: 0 } });
    const [wait] = peer.ready({ restartWaitMs: 1500 }).filter(({ type }) => type === "promiseLease");
    expect(wait?.params).toMatchObject({ ms: 1500 });
    expect(peer.context.leasePromise).not.toBeNull();
  });

  it("is stored with the grant", () => {
    const peer = new PeerHarness({ settings: { leaseMs: 1000, followerTimeoutMs: 1200 } }).toFollowing("b", 5);
    const saved = peer.commit("b", one).concat(peer.commit("b", { ...one, epoch: 5 }));
    expect(saved.findLast(({ type }) => type === "saveRecord")?.record.restartWaitMs).toBeGreaterThanOrEqual(1000);
  });
});

it("a candidate that loses its epoch to a rival does not say that it has copied the rival", async () => {
  const peer = new PeerHarness().toProbe();
  peer.commit("b", one);
  endCopy(peer);
  expect(answersOf(peer.commit("b", one))[0]?.body).toMatchObject({ copied: 1 });
  peer.send({ type: "leaderGone", leader: "b" });
  peer.endLeasePromise();
  peer.probed("c");
  await peer.pass(peer.context.settings.electionJitterMs + 1);
  expect(peer.context.promised).toEqual({ epoch: 5, candidate: "a" });
  expect(answersOf(peer.commit("c", factOf(5, 1, "c")))[0]?.body).toMatchObject({ copied: 0 });
});
