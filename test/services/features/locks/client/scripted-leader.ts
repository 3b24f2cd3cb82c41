/** The ports of a client's locks, with a leader whose answers the test gives one by one. */
import { QuorateError } from "#common/errors";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import type { SessionPorts } from "#services/features/locks/client/session";
import type { Command } from "#services/rpc/command";
import { VirtualClock } from "#test/support/virtual-clock";

interface OpenRequest {
  /** The `do` of a command, `renew`, `end` or `holders`. */
  readonly kind: string;
  readonly body: Record<string, unknown>;
  settle(answer: object | QuorateError["code"]): void;
}

class SleepingClock extends VirtualClock {
  /** The time for which the machine was suspended. Only the wall clock shows it. */
  sleptMs = 0;

  override wall(): number {
    return super.wall() + this.sleptMs;
  }
}

export function scriptedLeader() {
  const clock = new SleepingClock();
  const open: OpenRequest[] = [];
  const call = ({ op, value }: Command, _: unknown, read: (response: object) => unknown) =>
    new Promise<object>((resolve, reject) => {
      const body = (fromJsonBytes(value) ?? {}) as { do?: string; ttlMs?: number };
      const settle: OpenRequest["settle"] = (answer) => {
        if (answer === "TIMEOUT") reject(new QuorateError(answer, "no answer"));
        else if (typeof answer === "string") resolve({ code: answer, message: "refused", value: null });
        else resolve({ code: "ok", epoch: leader.epoch, value: toJsonBytes({ granted: [], ...answer }) });
      };
      open.push({ kind: body.do ?? (body.ttlMs === 0 ? "end" : op), body, settle });
    }).then(read);
  let draws = 0;
  const random = { below: (limit: number) => (draws = (draws * 75 + 74) % 65_537) % limit };
  const locator = { leaderOf: () => "n1", explain: () => "no leader", refusalSince: () => undefined };
  const leader = {
    clock,
    epoch: 5,
    ports: { clock, random, locator, requests: { call }, timeoutMs: 5000 } as unknown as SessionPorts,
    unanswered: (): string[] => open.map(({ kind }) => kind),
    /** Lets the later requests overtake the earlier ones. */
    reverse: (): void => void open.reverse(),
    /** Answers the oldest request of a kind, or fails it with a code. @returns what the request has said. */
    async answer(kind: string, answer: object | QuorateError["code"] = {}): Promise<OpenRequest["body"]> {
      await clock.settle();
      const request = open.find((one) => one.kind === kind);
      if (request === undefined) throw new Error(`no ${kind} among the requests: ${leader.unanswered().join()}`);
      open.splice(open.indexOf(request), 1);
      request.settle(answer);
      await clock.settle();
      return request.body;
    },
  };
  return leader;
}

/** Returns the getter of a call's state: "pending", its result, or the code of its error. */
export function outcomeOf(call: Promise<unknown>): () => unknown {
  let outcome: unknown = "pending";
  call.then(
    (result) => (outcome = result),
    (error: QuorateError) => (outcome = error.code),
  );
  return () => outcome;
}
