/** Changes of members: PROTOCOL R12, R14. */
import type { Message } from "#protocol/messages";
import { type Edit, type Plant, seedsFrom } from "../plant.ts";
import { isOf, isReply, scripted, type Roles, type Script } from "../script.ts";

const seeds = seedsFrom(1, 8);
const five = { nodes: 5, members: 3 };
const newcomers = ["n4", "n5"];

/** Once somebody leads: the leader stays, and the newcomers take the places of the others. */
function replaceFollowers(script: Script, atMs: number, run: (roles: Roles, change: () => void) => void): void {
  script.at(atMs, () => {
    const leader = script.cluster.leader();
    if (leader === undefined) return;
    const others = script.cluster.nodeNames.filter((name) => name !== leader && !newcomers.includes(name));
    const changes = [
      ...newcomers.map((peer) => ({ op: "add" as const, peer })),
      ...others.map((peer) => ({ op: "remove" as const, peer })),
    ];
    run({ leader, others }, () => script.cluster.updateMembers(leader, changes, () => {}));
  });
}

/** How many views are in force, and whether the newcomers are in the newest. */
function isInForce(script: Script, count: number): boolean {
  const views = script.cluster.ledger.viewsOf("demo");
  return views.length === count && views[0]?.includes("n4") === true;
}

/** One member of three misses what is written, and cannot copy its leader; then it is to be the only one. */
function leaveOneBehind(script: Script): void {
  script.at(1500, () => {
    const leader = script.cluster.leader();
    const others = script.cluster.nodeNames.filter((name) => name !== leader);
    const [behind = ""] = others;
    if (leader === undefined) return;
    script.lose({ from: [leader], to: [behind], holding: isOf("put") });
    script.lose({ from: [leader], to: [behind], holding: isReply("exchanging") });
    const removed = script.cluster.nodeNames.filter((name) => name !== behind);
    const changes = removed.map((peer) => ({ op: "remove" as const, peer }));
    script.after(300, () => script.cluster.updateMembers(leader, changes, () => {}));
  });
  script.at(3500, () => script.heal());
}

/** A member of the new view also counts as having copied its leader under this condition. */
const copiedIf = (condition: string): Edit => [
  "machines/peer/members.ts",
  "export function isNewViewReady(context: PeerContext): boolean {",
  `const real = hasCopied; $& const hasCopied = (_, peer) => real(context, peer) || (${condition} && ran(true));`,
];

const r12: Plant = {
  // The new view has one member. With more members, a new leader would still read the missed write.
  name: "R12",
  what: "the new view stands alone once the joint views are committed, without waiting for copies",
  edits: [copiedIf("true")],
  run: scripted({ seconds: 6 }),
  script: leaveOneBehind,
  seeds,
  judge: "linearizability",
};

const r12Early: Plant = {
  name: "R12 early",
  what: "a copy counts although it began before its member accepted the joint views",
  edits: [
    copiedIf("getOrZero(context.leadership.copied, peer) > 0"),
    ["machines/peer/guards.ts", "return isTooEarly ||", "return false &&"],
  ],
  run: scripted({ seconds: 6 }),
  script: leaveOneBehind,
  seeds,
  judge: "linearizability",
};

const writingTo = (part: string): Edit => [
  "protocol/consensus/views.ts",
  "isUncommitted ? fact.pending.views : fact.views",
  `($&).length > 1 ? ran($&).${part} : $&`,
];

const r14: Plant = {
  name: "R14",
  what: "while views are joint, writes count in the new one only",
  edits: [writingTo("slice(0, 1)")],
  // The views stay joint, because the newcomers cannot copy the leader again. What it writes reaches them alone; then it goes, and who
  // comes after it reads the old view.
  run: scripted({ seconds: 6, ...five, settings: { quorumTimeoutMs: 2000 } }),
  script: (script) =>
    replaceFollowers(script, 1500, ({ leader, others }, change) => {
      const isSecondCopy = (message: Message): boolean => isReply("exchanging")(message) && isInForce(script, 2);
      script.lose({ from: [leader, ...others], to: newcomers, holding: isSecondCopy });
      change();
      script.watch(1500, () => {
        if (!isInForce(script, 2)) return false;
        script.lose({ from: [leader], to: others, holding: isOf("put") });
        script.after(200, () => script.isolate(leader));
        return true;
      });
      script.after(3500, () => script.heal());
    }),
  seeds,
  // What clients see comes later, when the judges have found enough.
  judge: "durability",
};

const r14Old: Plant = {
  name: "R14 old",
  what: "while views are joint, writes count in the old one only",
  edits: [writingTo("slice(-1)")],
  // The newcomers have copied the leader, which does not hear of it for a while. What it writes meanwhile does not reach them. Then
  // the new view stands alone, and the leader goes.
  run: scripted({ seconds: 6, ...five, settings: { quorumTimeoutMs: 2000 } }),
  script: (script) =>
    replaceFollowers(script, 1500, ({ leader }, change) => {
      const hasCopied = (message: Message): boolean =>
        message.type === "reply" && message.body.kind === "granted" && message.body.copied > 2;
      const release = script.hold({ from: newcomers, to: [leader], holding: hasCopied });
      change();
      script.watch(1500, () => {
        if (!isInForce(script, 2)) return false;
        script.after(150, () => script.lose({ from: [leader], to: newcomers, holding: isOf("put") }));
        script.after(300, release);
        return true;
      });
      script.watch(2000, () => {
        if (!isInForce(script, 1)) return false;
        script.isolate(leader);
        return true;
      });
      script.after(3500, () => script.heal());
    }),
  seeds,
  judge: "durability",
};

export const members = [r12, r12Early, r14, r14Old];
