/**
 * Implements `ensureEnsemble` for nodes and clients: creates an ensemble unless it exists, and waits until its leader
 * serves.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { QuorateError } from "#common/errors";
import { defaultShardReplicas, keyspaceOf, takenByShard } from "#protocol/cluster/keyspace";
import { type EnsembleName, nodeOf } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import { tooFewNodes } from "#protocol/cluster/placement-operations";
import { deletedName } from "#protocol/cluster/root-operations";
import { checkRevisionCount } from "../features/history/client/calls.ts";
import { checkName, checkOptions, invalid } from "../rpc/arguments.ts";
import { isRetryableWhileForming } from "../rpc/call-errors.ts";
import { keyspacesIn } from "../rpc/discovery/keyspaces.ts";
import type { Warn } from "../rpc/warnings.ts";
import { checkNewEnsemble } from "./cluster-arguments.ts";
import type {
  CallOptions,
  EnsuredEnsemble,
  HistoryOption,
  NewEnsemble,
  NewPlacedEnsemble,
} from "../types/public-types.ts";
import { type SurveyReplies, servingPeer, statusesOf, type Discovery } from "../rpc/discovery/discovery.ts";

export interface EnsurePorts<Config> {
  readonly clock: Clock;
  readonly discovery: Discovery;
  create(config: Config, options: CallOptions): Promise<void>;
  keepHistory(ensemble: EnsembleName, count: number, options: CallOptions): Promise<unknown>;
}

/** The default timeout is long, because the call is typically made at startup, when other nodes may still be starting. */
const defaultTimeoutMs = 60_000;
/** The timeout of one attempt to create the ensemble. If the response is lost, the attempt is repeated. */
export const attemptMs = 5000;
const pauseMs = 100;
/** With this key among its options, a call fails at once if the replicas need more nodes. Only the test cluster sets it. */
export const noMoreNodes: unique symbol = Symbol("noMoreNodes");

/** See `AdminClient.ensureEnsemble`. */
export async function ensureEnsemble(
  ports: EnsurePorts<NewEnsemble | NewPlacedEnsemble> & { readonly warn: Warn },
  ensemble: EnsembleName,
  given: EnsuredEnsemble,
  options: CallOptions | undefined,
): Promise<void> {
  checkName("the ensemble", ensemble);
  if (ensemble === rootEnsemble) throw invalid(`the ensemble name ${rootEnsemble} is the cluster's own`);
  const { history, rest } = splitHistory(given as Partial<NewEnsemble & NewPlacedEnsemble> & HistoryOption);
  const { members, replicas } = rest ?? {};
  const isOnlyHistory = history !== undefined && members === undefined && replicas === undefined;
  const config = (isOnlyHistory ? { ...rest, replicas: defaultShardReplicas } : rest) as
    NewEnsemble | NewPlacedEnsemble;
  checkNewEnsemble(config);
  let exists = false;
  await untilServing(ports, `ensemble ${ensemble}`, options, async (within) => {
    // Look the ensemble up first, which needs neither the root ensemble nor operator rights.
    const replies = await ports.discovery.survey(`ensemble ${ensemble}`, ensemble, within(Infinity));
    const keyspace = keyspaceOf(ensemble, keyspacesIn(replies));
    if (keyspace !== undefined) throw invalid(takenByShard(ensemble, keyspace));
    const leader = servingPeer(replies, ensemble);
    if (leader !== undefined) {
      if (replicas !== undefined && replies.get(nodeOf(leader.peer))?.membership?.isPinned === true)
        ports.warn(
          `ensemble ${ensemble} exists with pinned members, so a dead one is not replaced despite the option replicas: ` +
            `call admin.place, or quorate cluster place ${ensemble} --replicas ${replicas}`,
        );
      if (history !== undefined) await ports.keepHistory(ensemble, history, within(attemptMs));
      return null;
    }
    exists ||= isListed(replies, ensemble) || (await createIfMissing(ports.create(config, within(attemptMs))));
    return "it exists, but has no leader: check that a majority of its nodes runs";
  });
}

/** Takes `history` out of a config. Its ensemble stores that number itself. @throws QuorateError INVALID_ARGUMENT */
export function splitHistory<Config extends HistoryOption | undefined>(
  config: Config,
): HistoryOption & { rest: Config } {
  if (typeof config !== "object" || config === null || !("history" in config)) return { rest: config };
  const { history, ...rest } = config as HistoryOption;
  checkRevisionCount(history);
  return { history, rest: rest as Config };
}

/**
 * Repeats `attempt` while the cluster forms, until it returns null.
 * @param attempt returns what is still missing. `within` gives the options of a step that takes at most `maxMs`.
 */
export async function untilServing(
  { clock }: { readonly clock: Clock },
  what: string,
  options: CallOptions | undefined,
  attempt: (within: (maxMs: number) => CallOptions) => Promise<string | null>,
): Promise<void> {
  const timeoutMs = checkOptions(options, defaultTimeoutMs);
  const deadlineMs = clock.now() + timeoutMs;
  const within = (maxMs: number): CallOptions => ({
    ...(options?.signal && { signal: options.signal }),
    timeoutMs: Math.max(1, Math.min(maxMs, deadlineMs - clock.now())),
  });
  let lastProblem = "";
  do {
    try {
      const missing = await attempt(within);
      if (missing === null) return;
      lastProblem = missing;
    } catch (error) {
      if (lacksNodes(error) && options !== undefined && noMoreNodes in options) throw error;
      // A retry is safe, because a second creation is rejected.
      if (!isRetryableWhileForming(error) && !lacksNodes(error)) throw error;
      // Keep the previous error if the deadline cut this attempt short, because that error is more informative.
      if (lastProblem === "" || clock.now() < deadlineMs) lastProblem = error.message;
    }
    await new Promise<void>((resolve) => clock.setTimer(resolve, Math.min(pauseMs, deadlineMs - clock.now())));
  } while (clock.now() < deadlineMs);
  throw new QuorateError("TIMEOUT", `${what} did not serve within ${timeoutMs} ms: ${lastProblem}`);
}

function lacksNodes(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.message.includes(tooFewNodes);
}

function isListed(replies: SurveyReplies, ensemble: EnsembleName): boolean {
  if (statusesOf(replies, ensemble).next().done !== true) return true;
  return [...replies.values()].some(({ membership }) => membership?.ensembles.includes(ensemble) === true);
}

async function createIfMissing(creation: Promise<void>): Promise<true> {
  try {
    await creation;
  } catch (error) {
    // The name of a keyspace or a deleted ensemble is also rejected with ENSEMBLE_EXISTS, but no such ensemble will serve.
    const isDuplicate = error instanceof QuorateError && error.code === "ENSEMBLE_EXISTS";
    if (!isDuplicate || error.message.includes(deletedName) || error.message.startsWith("a keyspace ")) throw error;
  }
  return true;
}
