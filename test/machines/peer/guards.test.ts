/** The guards of a peer's chart, on contexts that differ in one thing. */
import { describe, expect, it } from "vitest";
import { initialContext } from "#machines/peer/context";
import { exchangeParams } from "#machines/peer/effects";
import { isHeartbeat, leaderIn, mayBeCarried, mayPrepare, mustCopyAgain } from "#machines/peer/guards";
import {
  carriedMembers,
  extraRecipients,
  initialLeadership,
  isCarried,
  isCopiedByQuorum,
  isGrant,
  isStable,
  noteGrant,
} from "#machines/peer/members";
import type { Leadership, PeerContext } from "#machines/peer/types";
import { joinViews, proposeViews, settleViews } from "#protocol/consensus/views";
import { defaultSettings } from "#protocol/settings";
import { factOf } from "./peer-harness.ts";

const stable = factOf(5, 2, "a");
const proposed = proposeViews(stable, ["a", "b", "d"]);
const joint = joinViews(proposed);

const contextOf = (self: string, rest: Partial<PeerContext> = {}): PeerContext => ({
  ...initialContext({ self, settings: defaultSettings, firstReq: 1, seed: 1 }),
  promised: { epoch: 5, candidate: "a" },
  fact: stable,
  leader: "a",
  trusted: true,
  copy: { runningSeq: 1, completeSeq: 1 },
  ...rest,
});

describe("a follower", () => {
  it.each([
    ["the same fact", stable, {}, [isHeartbeat, mayBeCarried]],
    ["the same fact during its copy", stable, { copy: { runningSeq: 1, completeSeq: 0 } }, [isHeartbeat]],
    ["the same fact without trust", stable, { trusted: false }, [isHeartbeat]],
    ["a proposal", proposed, {}, [isHeartbeat]],
    ["joint views", joint, {}, [isHeartbeat, mustCopyAgain]],
    ["joint views for which it copies", joint, { copy: { runningSeq: joint.seq, completeSeq: 0 } }, [isHeartbeat]],
    ["joint views of a later epoch", { ...joint, epoch: 6, viewVsn: { epoch: 6, seq: 4 } }, {}, []],
    ["joint views of a leader that it does not follow", joint, { leader: "" }, []],
    ["outdated joint views", joint, { fact: settleViews(joint) }, []],
    [
      "a fact that has added it anew",
      { ...stable, joined: [{ peer: "b", vsn: { epoch: 5, seq: 1 } }] },
      {},
      [isHeartbeat, mustCopyAgain],
    ],
  ])("judges a commit with %s (R12, R22)", (_, fact, rest, holding) => {
    const event = { type: "commit", from: "a", req: 1, fact, at: 0 } as const;
    expect([isHeartbeat, mayBeCarried, mustCopyAgain].filter((guard) => guard(contextOf("b", rest), event))).toEqual(
      holding,
    );
  });

  it.each<[[string, number, number][], string]>([
    [[["a", 5, 225]], "a"],
    [[["a", 5, 226]], ""],
    [[["a", 4, 0]], ""],
    [
      [
        ["a", 5, 0],
        ["", 5, 0],
      ],
      "a",
    ],
    [
      [
        ["a", 5, 0],
        ["", 6, 0],
      ],
      "",
    ],
    [
      [
        ["", 6, 0],
        ["a", 5, 0],
      ],
      "",
    ],
  ])("finds among the leaders, epochs and ages %j the leader %j", (claims, expected) => {
    const replies = claims.map(([leader, epoch, leaderAgeMs]) => ({
      from: "c",
      epoch,
      body: { kind: "probed" as const, fact: stable, trusted: true, leader, leaderAgeMs },
    }));
    expect(leaderIn(contextOf("b"), replies)).toBe(expected);
  });
});

describe("a leader", () => {
  const guards = [isStable, isCopiedByQuorum, isCarried];
  const knowing = (news: Partial<Leadership>, fact = stable) => {
    const { seq } = fact;
    const all = { synced: true, committedSeq: seq, ackedSeqByPeer: { b: seq, c: seq }, copied: { b: 1, c: 1 } };
    return contextOf("a", { fact, leadership: { ...initialLeadership, ...all, ...news } });
  };

  it.each<[Partial<Leadership>, typeof guards]>([
    [{}, []],
    [{ committedSeq: 1 }, guards],
    [{ synced: false }, []],
    [{ copied: { b: 1 } }, [isCarried]],
    [{ copied: { b: 1 }, silentNodes: ["c"] }, []],
    [{ copied: {} }, [isCopiedByQuorum, isCarried]],
    [{ ackedSeqByPeer: { b: 2, c: 1 } }, [isCarried]],
    [{ silentNodes: ["b", "c"] }, [isCarried]],
    [{ removedPeers: ["d"] }, [isCarried]],
  ])("knows what it cannot rely on with %j (R10, R17, R22, R24)", (news, failing) => {
    expect(guards.filter((guard) => !guard(knowing(news)))).toEqual(failing);
  });

  it("relies on none of that during a change, nor on half of a view", () => {
    const changing = knowing({}, proposed);
    expect([guards.filter((guard) => guard(changing)), carriedMembers(changing)]).toEqual([[], []]);
    expect(isCopiedByQuorum(knowing({}, factOf(5, 2, "a", [["a", "d"]])))).toBe(false);
  });

  it.each([
    [6, 1],
    [7, 0],
    [8, 0],
  ])("takes a follower's word on its copy from the request %i only if it has none after 7", (req, copied) => {
    const body = { kind: "granted", leaseMs: 300, seq: 1, copied: 0 } as const;
    const { leadership } = noteGrant(knowing({ granted: { b: 7 } }), {
      type: "reply",
      from: "b",
      req,
      epoch: 5,
      body,
      at: 0,
    });
    expect(leadership).toMatchObject({
      copied: { b: copied, c: 1 },
      ackedSeqByPeer: { b: 2 },
      granted: { b: Math.max(7, req) },
    });
  });

  it("tells a removed member only after two quiet rounds (R13)", () => {
    expect(
      [11, 10].map((removalNoticesLeft) => extraRecipients(knowing({ removedPeers: ["d"], removalNoticesLeft }))),
    ).toEqual([[], ["d"]]);
  });
});

it("only a grant of the leader's own epoch says what a follower holds", () => {
  const granted = { kind: "granted", leaseMs: 300, seq: 9, copied: 9 } as const;
  const replies = [
    [5, granted],
    [4, granted],
    [6, granted],
    [5, { kind: "ok" }],
  ] as const;
  expect(
    replies.map(([epoch, body]) => isGrant(contextOf("a"), { type: "reply", from: "b", req: 1, epoch, body, at: 0 })),
  ).toEqual([true, false, false, false]);
});

it("a new leader reads the old one of joint views (R14)", () => {
  expect(exchangeParams(contextOf("a", { fact: joint }), true).views).toEqual(stable.views);
});

it.each([true, false])("a member stands for election only if it is trusted: %s (R21)", (trusted) => {
  expect(mayPrepare(contextOf("b", { trusted }))).toBe(trusted);
});
