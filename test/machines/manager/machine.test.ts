/**
 * The manager's chart: enabling, joining, leaving, and the refusals. Source: riak_ensemble "Cluster membership", "Manager";
 * PROTOCOL P13, P18, P19.
 */
import { createActor } from "xstate";
import { describe, expect, it } from "vitest";
import { managerMachine } from "#machines/manager/machine";
import type { ClusterAnswer, CallAnswerParams, ManagerEvent, ManagerRecord } from "#machines/manager/types";
import { mergeStates, newCluster, type ClusterState } from "#protocol/cluster/cluster-state";
import { applyRootCommand, type RootCommand } from "#protocol/cluster/root-operations";
import { defaultSettings } from "#protocol/settings";
import { chartClock } from "#services/runtime/actors";
import { VirtualClock } from "#test/support/virtual-clock";

const [mine, theirs] = ["mmmmmmmm", "tttttttt"];
const alone = newCluster("c1", [{ name: "n1", instance: theirs }]);

let seq = 1;
function after(state: ClusterState, ...commands: RootCommand[]): ClusterState {
  return commands.reduce((now, command) => {
    const outcome = applyRootCommand(now, command, { epoch: 1, seq: (seq += 1) });
    if (!outcome.ok) throw new Error(outcome.message);
    return outcome.state;
  }, state);
}
const join = (node: string, instance: string): RootCommand => ({ type: "join", node, instance, known: alone });
const joined = after(alone, join("n2", mine));

/** The chart of node n2, and everything it asked for. */
function start(record: ManagerRecord | null = null, members: readonly string[] = []) {
  const clock = new VirtualClock();
  const done: string[] = [];
  const answers: CallAnswerParams[] = [];
  const waits: string[] = [];
  const known: ClusterState[] = [];
  const note = (name: string) => () => void done.push(name);
  const actor = createActor(
    managerMachine.provide({
      actions: {
        load: note("load"),
        save: note("save"),
        apply: note("apply"),
        gossip: note("gossip"),
        spread: note("spread"),
        reportRemoval: note("reportRemoval"),
        askCluster: (_, { node }) => void done.push(`ask ${node}`),
        notifyMembers: note("notifyMembers"),
        reportWait: (_, { reason }) => void waits.push(reason),
        askRoot: (_, params) => {
          done.push(`join ${params.known.id}`);
          known.push(params.known);
        },
        answer: (_, params) => {
          done.push(`answer ${params.code}`);
          answers.push(params);
        },
      },
    }),
    {
      input: { self: "n2", instance: mine, newId: "c2", features: [], settings: { ...defaultSettings } },
      clock: chartClock(clock),
    },
  ).start();
  const send = (event: ManagerEvent) => actor.send(event);
  send({ type: "loaded", record, members });
  const taken = () => done.splice(0);
  taken();
  return {
    clock,
    answers,
    waits,
    /** With each request to be taken in. */
    known,
    send,
    /** What a node says of itself; it was started like this one unless told otherwise. */
    receive: (name: string, state: ClusterState | null, parts: Partial<ClusterAnswer> = {}) =>
      send({ type: "clusterAnswered", answer: { name, instance: theirs, members, state, ...parts } }),
    taken,
    state: () => {
      const { value } = actor.getSnapshot();
      return typeof value === "string" ? value : Object.keys(value)[0];
    },
    at: (part: object) => actor.getSnapshot().matches(part as never),
    record: () => actor.getSnapshot().context.record,
    enable: () => send({ type: "enable", req: 1, timeoutMs: 5000 }),
    join: (target = "n1") => send({ type: "join", req: 2, target, timeoutMs: 5000 }),
  };
}

const member = (state: ClusterState): ManagerRecord => ({ phase: "member", state });

describe("enable", () => {
  it("makes a cluster once nobody else has one, durable before it is answered", async () => {
    const x = start();
    x.enable();
    expect([x.state(), x.taken()]).toEqual(["enabling", ["ask "]]);
    x.receive("n3", null);
    await x.clock.advance(defaultSettings.quorumTimeoutMs);
    expect([x.state(), x.taken()]).toEqual(["enabled", ["save", "apply", "answer ok", "gossip"]]);
    expect(x.record()).toMatchObject({ phase: "member", state: { id: "c2", enabled: true } });
  });

  it("is refused where a cluster of this name exists", () => {
    const x = start();
    x.enable();
    x.receive("n1", alone);
    expect([x.state(), x.answers.at(-1)]).toMatchObject(["disabled", { req: 1, code: "ALREADY_ENABLED" }]);
  });

  it("gives a node back its place when its directory was lost", () => {
    const x = start();
    x.enable();
    x.taken();
    x.receive("n1", after(alone, join("n2", "llllllll")));
    expect([x.at({ joining: "requesting" }), x.taken()]).toEqual([true, ["join c1"]]);
    x.send({ type: "joinAnswered", req: 1, code: "ok", message: "", state: joined });
    expect([x.state(), x.answers]).toMatchObject(["enabled", [{ req: 1, code: "ok" }]]);
  });

  it("is refused twice, and while another change is under way", () => {
    const x = start();
    x.enable();
    x.send({ type: "enable", req: 9, timeoutMs: 5000 });
    x.send({ type: "join", req: 10, target: "n1", timeoutMs: 5000 });
    expect(x.answers.map(({ req, code }) => `${req} ${code}`)).toEqual([
      "9 CHANGE_IN_PROGRESS",
      "10 CHANGE_IN_PROGRESS",
    ]);
    const y = start(member(joined));
    y.enable();
    expect(y.answers.at(-1)?.code).toBe("ALREADY_ENABLED");
  });
});

describe("join", () => {
  it("of a first member tells the root ensemble what all nodes know that have answered", async () => {
    const create = (name: string): RootCommand => ({
      ...{ type: "createEnsemble", name, members: ["n1"], options: "{}" },
    });
    const [a, b] = [after(alone, create("a")), after(alone, create("b"))];
    const x = start(null, ["n1", "n2", "n3", "n4"]);
    x.receive("n1", a);
    x.receive("n3", b);
    x.receive("n4", alone);
    await x.clock.advance(defaultSettings.quorumTimeoutMs);
    expect(x.known).toEqual([mergeStates(a, b)]);
  });

  it("asks the other node which cluster, then the root ensemble, and adopts what it answers", () => {
    const x = start();
    x.join();
    expect(x.taken()).toEqual(["ask n1"]);
    x.receive("n3", newCluster("c9", [{ name: "n3", instance: theirs }]));
    expect(x.at({ joining: "asking" })).toBe(true);
    x.receive("n1", alone);
    expect(x.taken()).toEqual(["join c1"]);
    x.send({ type: "joinAnswered", req: 2, code: "ok", message: "", state: joined });
    expect([x.state(), x.taken()]).toEqual(["enabled", ["save", "apply", "answer ok", "gossip"]]);
    expect(x.record()).toEqual(member(joined));
  });

  it("refuses the same node, one that is not enabled, and one that does not answer", async () => {
    const x = start();
    x.join("n2");
    expect(x.answers.at(-1)?.code).toBe("INVALID_ARGUMENT");
    x.join();
    x.receive("n1", null);
    expect([x.state(), x.answers.at(-1)?.code]).toEqual(["disabled", "NOT_ENABLED"]);
    x.join();
    await x.clock.advance(5000);
    expect([x.state(), x.answers.at(-1)?.code]).toEqual(["disabled", "UNAVAILABLE"]);
  });

  it("of two nodes that join each other neither waits for the other", () => {
    // n1 is joining n2 too: it answers that it is in no cluster.
    const x = start();
    x.join();
    x.receive("n1", null);
    expect([x.state(), x.answers.at(-1)?.code]).toEqual(["disabled", "NOT_ENABLED"]);
  });

  it("passes on what the root ensemble refuses", () => {
    const x = start();
    x.join();
    x.receive("n1", alone);
    x.send({ type: "joinAnswered", req: 1, code: "ok", message: "", state: joined });
    expect(x.at({ joining: "requesting" })).toBe(true);
    x.send({ type: "joinAnswered", req: 2, code: "ALREADY_MEMBER", message: "taken", state: null });
    expect([x.state(), x.answers.at(-1)]).toMatchObject(["disabled", { code: "ALREADY_MEMBER", message: "taken" }]);
  });

  it("in doubt waits for gossip, and never asks the root ensemble twice", async () => {
    const x = start();
    x.join();
    x.receive("n1", alone);
    x.send({ type: "joinAnswered", req: 2, code: "UNKNOWN_OUTCOME", message: "", state: null });
    x.taken();
    x.send({ type: "gossiped", state: alone });
    expect(x.at({ joining: "awaiting" })).toBe(true);
    x.send({ type: "gossiped", state: joined });
    expect([x.state(), x.taken()]).toEqual(["enabled", ["save", "apply", "answer ok", "gossip"]]);

    const y = start();
    y.join();
    y.receive("n1", alone);
    y.send({ type: "joinAnswered", req: 2, code: "UNKNOWN_OUTCOME", message: "", state: null });
    await y.clock.advance(5000);
    expect([y.state(), y.answers.at(-1)?.code]).toEqual(["disabled", "UNKNOWN_OUTCOME"]);
    // It was taken in after all.
    y.send({ type: "gossiped", state: joined });
    expect([y.state(), y.record()]).toEqual(["enabled", member(joined)]);
  });

  it("of an enabled node says which refusal it is", () => {
    const x = start(member(joined));
    for (const target of ["n1", "n9", "n2"]) x.join(target);
    expect(x.answers.map(({ code }) => code)).toEqual(["ALREADY_MEMBER", "ALREADY_ENABLED", "INVALID_ARGUMENT"]);
    expect(x.state()).toBe("enabled");
  });
});

describe("gossip", () => {
  it("is not believed by a node that nobody has taken in (P19)", () => {
    const x = start();
    for (const state of [alone, after(alone, join("n2", theirs))]) x.send({ type: "gossiped", state });
    expect([x.state(), x.taken()]).toEqual(["disabled", []]);
  });

  it("is merged, saved and applied when it says something new, and else nothing happens", () => {
    const x = start(member(joined));
    x.send({ type: "gossiped", state: alone });
    x.send({ type: "gossiped", state: newCluster("c7", [{ name: "n2", instance: mine }]) });
    expect(x.taken()).toEqual([]);
    x.send({ type: "gossiped", state: after(joined, join("n3", theirs)) });
    expect(x.taken()).toEqual(["save", "apply"]);
    expect(x.record()?.state?.members.nodes).toHaveLength(3);
  });

  it("of this node's own leaders is spread", () => {
    const x = start(member(joined));
    x.send({ type: "reported", state: after(joined, join("n3", theirs)) });
    expect(x.taken()).toEqual(["save", "apply", "spread"]);
  });

  it("is sent at every interval, in leaving too", async () => {
    const x = start(member(joined));
    await x.clock.advance(3 * defaultSettings.gossipMs);
    expect(x.taken()).toEqual(["gossip", "gossip", "gossip"]);
    x.send({ type: "gossiped", state: after(joined, { type: "leave", node: "n2" }) });
    expect([x.state(), x.taken()]).toEqual(["leaving", ["save", "apply", "gossip"]]);
    x.join();
    x.enable();
    expect(x.answers.map(({ code }) => code)).toEqual(["CHANGE_IN_PROGRESS", "CHANGE_IN_PROGRESS"]);
  });
});

describe("removal", () => {
  const gone = after(joined, { type: "leave", node: "n2" }, { type: "remove", node: "n2", known: joined });

  it("is for ever: durable, reported, and no state brings it back (P13)", () => {
    const x = start(member(joined));
    x.send({ type: "gossiped", state: gone });
    expect([x.state(), x.taken()]).toEqual(["removed", ["save", "apply", "reportRemoval"]]);
    expect(x.record()?.phase).toBe("removed");
    x.send({ type: "gossiped", state: joined });
    x.join();
    x.enable();
    expect([x.state(), ...x.answers.map(({ code }) => code)]).toEqual(["removed", "NOT_A_MEMBER", "NOT_A_MEMBER"]);
  });

  it("is noticed when another directory has taken the name", () => {
    const x = start(member(joined));
    x.send({ type: "gossiped", state: after(gone, join("n2", theirs)) });
    expect(x.state()).toBe("removed");
  });

  it("stays over a restart", () => {
    expect(start({ phase: "removed", state: gone }).state()).toBe("removed");
  });
});
