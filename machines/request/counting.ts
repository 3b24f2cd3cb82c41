/**
 * How a request counts its replies: plain functions of its context, used as guards and by whoever shows a request.
 *
 * While data moves to new owners, a request has two preference lists, and needs its quorum in each. A vnode that is in both is asked once.
 */
import type { NodeName } from "#protocol/identifiers";
import { hasEffects, hasHandlerRun, newestFirst, type RingReply, stampOf } from "#protocol/ring/ring-messages";
import { fallbackFor, ownersList, type Placement, preferenceList, type Ring } from "#protocol/ring/ring";
import type { RequestContext, RequestEvent } from "./types.ts";

type VnodeReplyEvent = Extract<RequestEvent, { type: "reply" }>;
type GoneEvent = Extract<RequestEvent, { type: "nodeGone" }>;
type Lists = Pick<RequestContext, "list" | "formerList">;
type Tally = Lists & Pick<RequestContext, "op" | "ring" | "former" | "replies" | "required" | "primaries">;
type Vnode = Pick<Placement, "partition" | "node">;

const isSameVnode = (one: Vnode, other: Vnode): boolean => one.partition === other.partition && one.node === other.node;

/**
 * How many more valid replies a quorum of `size` needs, after those of `nodes`. The vnodes of one node share its disk, so the quorum also needs
 * `size` different nodes, or all that are `available` if those are fewer.
 * @param nodes the node of each valid reply.
 */
function shortfall(nodes: readonly NodeName[], size: number, available: () => number): number {
  if (nodes.every((node, at) => nodes.indexOf(node) === at)) return size - nodes.length;
  return Math.max(size - nodes.length, Math.min(size, available()) - new Set(nodes).size);
}

/**
 * The most nodes that a quorum can need: the owners of the list's partitions, which are fewer than N only in a small
 * ring. A sloppy quorum prefers availability, so it does without the owners that fallbacks have replaced.
 */
function nodeCount(ring: Ring, list: readonly Placement[], { primaries }: Tally): number {
  return new Set(list.map(({ partition, node }) => (primaries === 0 ? node : ring.owners[partition]))).size;
}

/**
 * How many valid replies one list still awaits. A fallback's counts only as far as the request does without its primary: with `primaries` = R and W
 * both, any R and any W of a key meet in a primary when R + W > N. A vnode that has lost its data may be that primary, so its reply counts only if
 * all primaries reply.
 * @param isHopeful counts the vnodes that have not replied yet as valid replies.
 */
function remainingIn(ring: Ring, list: readonly Placement[], tally: Tally, isHopeful: boolean): number {
  const all: NodeName[] = [];
  const primary: NodeName[] = [];
  const incomplete: NodeName[] = [];
  for (const placement of list) {
    const reply = tally.replies.find((one) => isSameVnode(one, placement));
    if (reply === undefined ? !isHopeful : reply.body.kind === "error") continue;
    if (placement.fallback) all.push(placement.node);
    else (reply?.incomplete === true ? incomplete : primary).push(placement.node);
  }
  if (primary.length + incomplete.length === list.length) primary.push(...incomplete);
  all.push(...primary);
  const available = (): number => nodeCount(ring, list, tally);
  const ofAll = isWrite(tally) ? shortfall(all, tally.required, available) : tally.required - all.length;
  return Math.max(0, ofAll, shortfall(primary, tally.primaries, available));
}

/** W promises disks, so it counts nodes. What a read promises follows from its primaries alone, so R counts vnodes. */
function isWrite({ op }: Tally): boolean {
  return hasEffects(op);
}

function remainingInBoth(context: Tally, isHopeful: boolean): number {
  const { ring, former = ring, list, formerList } = context;
  const inFormer = formerList.length === 0 ? 0 : remainingIn(former, formerList, context, isHopeful);
  return Math.max(inFormer, remainingIn(ring, list, context, isHopeful));
}

export function remainingOf(context: Tally): number {
  return remainingInBoth(context, false);
}

/** Whether the replies that can still come would not be enough. */
export function isOutOfReach(context: Tally): boolean {
  if (remainingInBoth(context, true) === 0) return false;
  // An own command that no handler has run yet awaits all replies, so that its caller learns whether none does.
  return context.op !== "command" || context.replies.some(hasHandlerRun) || openPlacements(context).length === 0;
}

/** How many different nodes must reply, if that is in question because several vnodes of a list are on one node. Otherwise null. */
export function nodesNeeded(tally: Tally): number | null {
  const { ring, former = ring, list, formerList } = tally;
  const required = isWrite(tally) ? tally.required : tally.primaries;
  const sharesNode = (one: readonly Placement[]): boolean => new Set(one.map(({ node }) => node)).size < one.length;
  const needed = Math.min(required, Math.max(nodeCount(ring, list, tally), nodeCount(former, formerList, tally)));
  return needed > 1 && (sharesNode(list) || sharesNode(formerList)) ? needed : null;
}

/**
 * The preference list in one ring. Being down is a guess: where fallbacks would leave too few primaries or too few nodes, those taken for down are
 * asked themselves.
 */
function listIn(ring: Ring, context: RequestContext): readonly Placement[] {
  const { first, n, down, primaries } = context;
  if (down.length === 0) return ownersList(ring, first, n);
  const atOwner = (one: Placement): Placement => ({
    ...one,
    node: ring.owners[one.partition] ?? one.node,
    fallback: false,
  });
  let fallbacks = 0;
  const list = preferenceList(ring, first, n, (node) => down.includes(node)).map((one) => {
    if (!one.fallback) return one;
    fallbacks += 1;
    return fallbacks <= n - primaries ? one : atOwner(one);
  });
  return fallbacks > 0 && remainingIn(ring, list, context, true) > 0 ? list.map(atOwner) : list;
}

export function chosenLists(context: RequestContext): Lists {
  const { ring, former } = context;
  return { list: listIn(ring, context), formerList: former === undefined ? [] : listIn(former, context) };
}

/** The vnodes of both lists, each once. */
export function askedPlacements({ list, formerList }: Lists): readonly Placement[] {
  if (formerList.length === 0) return list;
  return [...list, ...formerList.filter((one) => !list.some((other) => isSameVnode(one, other)))];
}

/** Who was asked and has not answered. */
export function openPlacements(context: Lists & Pick<RequestContext, "replies">): Placement[] {
  return askedPlacements(context).filter((one) => !context.replies.some((reply) => isSameVnode(reply, one)));
}

/** To this request, from whom was asked, and the first for its partition. */
export function awaitedPlacement(context: RequestContext, event: VnodeReplyEvent): Placement | undefined {
  if (event.req !== context.req) return undefined;
  return openPlacements(context).find(({ partition, node }) => partition === event.partition && node === event.from);
}

export function withReply(context: RequestContext, event: VnodeReplyEvent): readonly RingReply[] {
  const placement = awaitedPlacement(context, event);
  if (placement === undefined) return context.replies;
  const { partition, node, fallback } = placement;
  const { body, incomplete } = event;
  const reply = { partition, node, fallback, body };
  return [...context.replies, incomplete === true ? { ...reply, incomplete } : reply];
}

/** The partitions of a node that is gone go to the next live node along the ring; without one they are refused. */
export function afterNodeGone(
  context: RequestContext,
  event: GoneEvent,
): Lists & Pick<RequestContext, "down" | "replies"> & { readonly asked: readonly Placement[] } {
  const down = [...new Set([...context.down, event.node])];
  const lost = openPlacements(context).filter(
    ({ node, partition }) => node === event.node && event.partitions.includes(partition),
  );
  const replaced = (ring: Ring, list: readonly Placement[]): readonly Placement[] => {
    const used = new Set<NodeName>(list.map(({ node }) => node));
    return list.map((placement) => {
      if (!lost.some((one) => isSameVnode(one, placement))) return placement;
      const node = fallbackFor(ring, placement.partition, used, (one) => down.includes(one));
      if (node === undefined) return placement;
      used.add(node);
      return { partition: placement.partition, node, fallback: true };
    });
  };
  const lists = {
    list: replaced(context.ring, context.list),
    formerList: replaced(context.former ?? context.ring, context.formerList),
  };
  const before = askedPlacements(context);
  const after = askedPlacements(lists);
  const refused = lost
    .filter((one) => after.some((other) => isSameVnode(one, other)))
    .map((one): RingReply => ({ ...one, body: { kind: "error", reason: "offline", stamp: null } }));
  const asked = after.filter((one) => !before.some((other) => isSameVnode(one, other)));
  return { ...lists, down, replies: [...context.replies, ...refused], asked };
}

/** The replies for the client of a request that has its quorums: as many as one list has, and among them the newest of both lists. */
export function answersOf({ list, formerList, replies }: RequestContext): readonly RingReply[] {
  if (formerList.length === 0) return replies;
  const own = replies.filter((reply) => list.some((one) => isSameVnode(reply, one))).toSorted(newestFirst);
  const [newest] = replies.toSorted(newestFirst);
  if (newest === undefined || own[0] === undefined || newestFirst(newest, own[0]) === 0) return own;
  const replaced = own.find(({ partition }) => partition === newest.partition) ?? own.at(-1);
  return [newest, ...own.filter((one) => one !== replaced)];
}

/** The newest reply to a read, and the primaries whose reply is older or damaged. */
export function repairOf({ replies }: RequestContext): { readonly newest: RingReply; readonly to: RingReply[] } | null {
  const newest = replies.reduce((best, one) => (newestFirst(one, best) < 0 ? one : best));
  if (stampOf(newest.body) === null) return null;
  const to = replies.filter(
    (one) =>
      !one.fallback && (one.body.kind === "error" ? one.body.reason === "damaged" : newestFirst(newest, one) < 0),
  );
  return to.length === 0 ? null : { newest, to };
}
