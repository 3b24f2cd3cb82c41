/** `ensureEnsemble`, for nodes and clients alike: creates an ensemble unless it exists, and waits until it has a leader that serves. */
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { type ErrorCode, QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { Clock } from "#machines/protocol/ports";
import { deletedName } from "#machines/protocol/root-operations";
import { checkName, checkOptions, invalid } from "../rpc/arguments.ts";
import { checkNewEnsemble } from "./cluster-arguments.ts";
import type { CallOptions, NewEnsemble } from "#machines/protocol/public-types";
import { type SurveyReplies, servingPeer, statusesOf, type Discovery } from "../rpc/discovery/discovery.ts";

export interface EnsurePorts {
  readonly clock: Clock;
  readonly discovery: Discovery;
  create(options: CallOptions): Promise<void>;
}

/** The call is made while a service starts, when the other nodes may still be starting. */
const defaultTimeoutMs = 60_000;
/** A creation whose answer is lost is repeated after this time. */
const attemptMs = 5000;
const pauseMs = 100;

/** Another attempt may succeed after these. It does no harm, since a second creation is refused. */
const transient: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ...(["NOT_ENABLED", "NO_SUCH_ENSEMBLE", "CHANGE_IN_PROGRESS"] as const),
  ...(["UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT"] as const),
]);

/** See `AdminClient.ensureEnsemble`. */
export async function ensureEnsemble(
  ports: EnsurePorts,
  ensemble: EnsembleName,
  config: NewEnsemble,
  options: CallOptions | undefined,
): Promise<void> {
  checkName("the ensemble", ensemble);
  if (ensemble === rootEnsemble) throw invalid(`the ensemble name ${rootEnsemble} is the cluster's own`);
  checkNewEnsemble(config);
  const { clock, discovery } = ports;
  const timeoutMs = checkOptions(options, defaultTimeoutMs);
  const deadlineMs = clock.now() + timeoutMs;
  const within = (maxMs: number): CallOptions => ({
    ...(options?.signal && { signal: options.signal }),
    timeoutMs: Math.max(1, Math.min(maxMs, deadlineMs - clock.now())),
  });
  let exists = false;
  let obstacle = "";
  do {
    try {
      // Looking first needs neither the root ensemble nor the rights of an operator.
      const answers = await discovery.survey(`ensemble ${ensemble}`, ensemble, within(Infinity));
      if (servingPeer(answers, ensemble) !== undefined) return;
      exists ||= isNamed(answers, ensemble) || (await created(ports, within(attemptMs)));
      obstacle = "it exists, but has no leader: check that a majority of its nodes runs";
    } catch (error) {
      if (!(error instanceof QuorateError) || !transient.has(error.code)) throw error;
      // An attempt that the deadline has cut short says less than the one before it.
      if (obstacle === "" || clock.now() < deadlineMs) obstacle = error.message;
    }
    await new Promise<void>((resolve) => clock.setTimer(resolve, Math.min(pauseMs, deadlineMs - clock.now())));
  } while (clock.now() < deadlineMs);
  throw new QuorateError("TIMEOUT", `ensemble ${ensemble} did not serve within ${timeoutMs} ms: ${obstacle}`);
}

function isNamed(answers: SurveyReplies, ensemble: EnsembleName): boolean {
  if (statusesOf(answers, ensemble).next().done !== true) return true;
  return [...answers.values()].some(({ membership }) => membership?.ensembles.includes(ensemble) === true);
}

async function created(ports: EnsurePorts, options: CallOptions): Promise<true> {
  try {
    await ports.create(options);
  } catch (error) {
    // The name of a deleted ensemble is refused with the same code, and that one will never serve.
    const isThere = error instanceof QuorateError && error.code === "ENSEMBLE_EXISTS";
    if (!isThere || error.message.includes(deletedName)) throw error;
  }
  return true;
}
