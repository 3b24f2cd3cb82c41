/**
 * Changes the access rules so that no node is open unless an operator has asked for that. A node without a rule on its
 * disk serves everybody, so the first rule counts only when all nodes have stored it. The rule of the user `nodes`
 * records whether they have (protocol/cluster/access.ts).
 */
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import {
  type AccessRule,
  closedMark,
  isUnconfirmed,
  type Rights,
  shownRules,
  unconfirmedMark,
} from "#protocol/cluster/access";
import { formatList } from "#protocol/cluster/root-operations";
import { type NodeName, nodesUser } from "#protocol/identifiers";
import type { AccessRules } from "../types/public-types.ts";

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
  /** Resolves when the node has the root ensemble's cluster state on its disk. */
  store(node: NodeName): Promise<unknown>;
}

export async function setAccess(steps: AccessSteps, user: string, rights: Rights | null): Promise<AccessRules> {
  const setMark = (mark: Rights): Promise<readonly AccessRule[]> => steps.send({ user: nodesUser, rights: mark });
  const before = await steps.send();
  const isFirst = before.length === 0;
  if (isFirst && rights === null) return {};
  if (isFirst) await storeOnAll(steps, "UNAVAILABLE", "no rule was set, because the first one needs all nodes");
  // The nodes have all rights, so a rule for them can only close the cluster.
  const rules = user === nodesUser ? before : await steps.send({ user, rights });
  if (!isFirst && !isUnconfirmed(rules)) return shownRules(rules);
  if (!isUnconfirmed(rules)) await setMark(unconfirmedMark);
  await storeOnAll(
    steps,
    "UNKNOWN_OUTCOME",
    "the rules were changed, but a node that has stored none allows everything",
  );
  return shownRules(await setMark(closedMark));
}

export async function openAccess(steps: AccessSteps): Promise<void> {
  await steps.send({ user: nodesUser, rights: null, opens: true });
}

/** The nodes are listed again after each round, because the first list may lack one that has just joined. */
async function storeOnAll(steps: AccessSteps, code: "UNAVAILABLE" | "UNKNOWN_OUTCOME", outcome: string): Promise<void> {
  const stored = new Set<NodeName>();
  let missing: NodeName[] = [];
  const store = async (node: NodeName): Promise<void> => {
    await steps.store(node);
    stored.add(node);
  };
  try {
    do {
      missing = (await steps.nodes()).filter((node) => !stored.has(node));
      for (const result of await Promise.allSettled(missing.map(store)))
        if (result.status === "rejected") throw result.reason;
    } while (missing.length > 0);
  } catch (cause) {
    if (!(cause instanceof QuorateError) || cause.code === "CANCELLED" || cause.code === "CLOSED") throw cause;
    const silent = missing.filter((node) => !stored.has(node));
    const why =
      silent.length === 0
        ? messageOf(cause)
        : `${formatList(silent)} did not confirm a write to disk: start, repair or remove ${silent.length > 1 ? "these nodes" : "this node"}`;
    throw new QuorateError(code, `${outcome}. ${why}, and repeat the call`, { cause });
  }
}
