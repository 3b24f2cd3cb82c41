/** Stores the step that takes a result, also if the result itself cannot be stored and the machine does not keep it. */
import { hasCode } from "../errors.ts";
import type { Change } from "../storage/records.ts";
import type { Step } from "./step.ts";
import { salvage } from "../storage/values.ts";

const maxHistoryBytes = 4096;
const maxActionBytes = 65_536;

export function changeOf({ record, history, payloads, committed }: Step): Change {
  return { record, history, payloads, committed };
}

type Trim = (change: Change) => Change;

const trimHistory: Trim = ({ history, ...rest }) => ({
  ...rest,
  history: history && { ...history, event: salvage(history.event, maxHistoryBytes) },
});

const trimActions: Trim = (change) => {
  const payloads = new Map(change.payloads);
  for (const job of change.record?.jobs ?? []) {
    const payload = payloads.get(job.seq);
    if (payload === undefined) continue;
    const event = salvage(payload.event, Math.floor(maxActionBytes / payloads.size));
    if (event !== payload.event) job.isPartial = true;
    payloads.set(job.seq, { ...payload, event });
  }
  return { ...trimHistory(change), payloads };
};

/**
 * Tries a commit with the whole event, then with less of it in the history, and then with less for the actions too.
 * @throws QuorateError the first refusal, which names the path in the event.
 */
export async function storeResult<T>(store: (trim: Trim) => Promise<T>): Promise<T> {
  let refusal: unknown;
  for (const trim of [(change: Change): Change => change, trimHistory, trimActions]) {
    try {
      return await store(trim);
    } catch (error) {
      if (!hasCode(error, "INVALID_ARGUMENT")) throw error;
      refusal ??= error;
    }
  }
  throw refusal as Error;
}
