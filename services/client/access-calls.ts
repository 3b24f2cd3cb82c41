/**
 * Changes the access rules, and reports success only when the change is in force on every node that can still serve. A
 * node without a rule on its disk serves everybody, so the first rule counts only when all nodes have stored it. The rule
 * of the user `nodes` records what is not confirmed yet (protocol/cluster/access.ts), for a call that is repeated.
 */
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import type { PeerState } from "#machines/peer/machine";
import {
  type AccessRule,
  closedMark,
  isUnconfirmed,
  markIn,
  type Rights,
  ringRevocation,
  shownRules,
  takesRingRight,
  unconfirmedMark,
} from "#protocol/cluster/access";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { formatList } from "#protocol/cluster/root-operations";
import { type NodeName, nodeOf, nodesUser, type PeerId } from "#protocol/identifiers";
import { statusesOf, type SurveyReplies } from "../rpc/discovery/discovery.ts";
import type { AccessRules } from "../types/public-types.ts";
import { summary } from "./cluster-view.ts";

export interface AccessChange {
  readonly user: string;
  readonly rights: Rights | null;
  /** Whether all rules are removed. */
  readonly opens?: true;
}

/** The steps of one call, which share its deadline. */
export interface AccessSteps {
  /** Applies a change, if there is one, and returns all rules. */
  send(change?: AccessChange): Promise<readonly AccessRule[]>;
  /** Surveys the cluster for its nodes. */
  nodes(): Promise<readonly NodeName[]>;
  /** Surveys all ensembles. */
  survey(): Promise<SurveyReplies>;
  /** Resolves when the node enforces the root ensemble's rules. @param isDurable whether they must be on its disk. */
  confirm(node: NodeName, isDurable: boolean): Promise<unknown>;
}

export async function setAccess(steps: AccessSteps, user: string, rights: Rights | null): Promise<AccessRules> {
  const before = await steps.send();
  const isFirst = before.length === 0;
  if (isFirst && rights === null) return {};
  if (isFirst) await storeOnAll(steps, "UNAVAILABLE", "no rule was set, because the first one needs all nodes");
  const note = ringRevocation(user);
  const { read, write: notes } = markIn(before) ?? closedMark;
  if (takesRingRight(before, user, rights) && !notes.includes(note))
    await setMark(steps, { read, write: [...notes, note] });
  // The nodes have all rights, so a rule for them can only close the cluster.
  const rules = user === nodesUser ? before : await steps.send({ user, rights });
  if (isFirst && !isUnconfirmed(rules)) await setMark(steps, unconfirmedMark);
  if (isFirst || isUnconfirmed(rules)) return shownRules(await confirmFirst(steps));
  const mark = markIn(rules) ?? closedMark;
  await confirmChange(steps, mark.write.includes(note));
  // The change is in force. A note that stays only makes the user's next change wait for more nodes.
  if (mark.write.includes(note))
    await setMark(steps, { read: mark.read, write: mark.write.filter((one) => one !== note) }).catch(() => undefined);
  return shownRules(rules);
}

export async function openAccess(steps: AccessSteps): Promise<void> {
  await steps.send({ user: nodesUser, rights: null, opens: true });
  await confirmChange(steps, false);
}

/** Completes a call that has set the first rule, and was killed before every node had it. */
export async function confirmClosed(steps: AccessSteps): Promise<void> {
  if (isUnconfirmed(await steps.send())) await confirmFirst(steps);
}

function setMark(steps: AccessSteps, mark: Rights): Promise<readonly AccessRule[]> {
  return steps.send({ user: nodesUser, rights: mark });
}

async function confirmFirst(steps: AccessSteps): Promise<readonly AccessRule[]> {
  const outcome = "the rules were changed, but a node that has stored none allows everything";
  await storeOnAll(steps, "UNKNOWN_OUTCOME", outcome);
  return setMark(steps, closedMark);
}

/**
 * A silent node may be down, and then reads the rules at its start. But it may also be cut off together with a user. So
 * it is waited for only if it could serve without the nodes that have confirmed.
 * @param takesRing whether a right to the ring was taken away.
 * @throws QuorateError UNKNOWN_OUTCOME, CANCELLED, CLOSED
 */
async function confirmChange(steps: AccessSteps, takesRing: boolean): Promise<void> {
  const replies = await steps.survey().catch((cause: unknown) => {
    if (endsCall(cause)) throw cause;
    const message = `the rules were changed, but no node has confirmed that. ${messageOf(cause)}, and repeat the call`;
    throw new QuorateError("UNKNOWN_OUTCOME", message, { cause });
  });
  const { nodes, ensembles, ring = {} } = summary("", replies);
  const silent = new Set(nodes);
  const confirm = async (node: NodeName): Promise<void> => {
    try {
      await steps.confirm(node, false);
      silent.delete(node);
    } catch (error) {
      if (endsCall(error)) throw error;
    }
  };
  const isSilent = (peer: PeerId): boolean => silent.has(nodeOf(peer));
  const servable = (): string[] => {
    const followers = [...statusesOf(replies)].filter(({ state }) => state === ("following" satisfies PeerState));
    const led = new Set(followers.flatMap(({ ensemble, leader }) => (isSilent(leader) ? ensemble : [])));
    const names = Object.entries(ensembles).flatMap(([name, { views }]) => {
      const hasMajority = views.length === 0 || views.some((view) => 2 * view.filter(isSilent).length > view.length);
      return name !== rootEnsemble && (hasMajority || led.has(name)) ? name : [];
    });
    // One node is enough for a request to the ring, because its user chooses the quorum.
    const isRingUsed = Object.values(ring).some(({ keys, tombstones }) => keys + tombstones > 0);
    return silent.size === 0 ? [] : [...names, ...(takesRing && isRingUsed ? ["the ring"] : [])];
  };
  await Promise.all(nodes.filter((node) => replies.has(node)).map(confirm));
  if (servable().length > 0) await Promise.all(nodes.filter((node) => !replies.has(node)).map(confirm));
  if (servable().length === 0) return;
  throw new QuorateError(
    "UNKNOWN_OUTCOME",
    `the rules were changed, but ${formatList([...silent])} did not confirm that, and may still serve ${formatList(servable())} under the old ones. ` +
      "A node that is down gets them at its start. Start, reconnect or remove the silent nodes, and repeat the call",
  );
}

function endsCall(error: unknown): boolean {
  return !(error instanceof QuorateError) || error.code === "CANCELLED" || error.code === "CLOSED";
}

/** The nodes are listed again after each round, because the first list may lack one that has just joined. */
async function storeOnAll(steps: AccessSteps, code: "UNAVAILABLE" | "UNKNOWN_OUTCOME", outcome: string): Promise<void> {
  const stored = new Set<NodeName>();
  let missing: NodeName[] = [];
  const store = async (node: NodeName): Promise<void> => {
    await steps.confirm(node, true);
    stored.add(node);
  };
  try {
    do {
      missing = (await steps.nodes()).filter((node) => !stored.has(node));
      for (const result of await Promise.allSettled(missing.map(store)))
        if (result.status === "rejected") throw result.reason;
    } while (missing.length > 0);
  } catch (cause) {
    if (endsCall(cause)) throw cause;
    const silent = missing.filter((node) => !stored.has(node));
    const why =
      silent.length === 0
        ? messageOf(cause)
        : `${formatList(silent)} did not confirm a write to disk: start, repair or remove ${silent.length > 1 ? "these nodes" : "this node"}`;
    throw new QuorateError(code, `${outcome}. ${why}, and repeat the call`, { cause });
  }
}
