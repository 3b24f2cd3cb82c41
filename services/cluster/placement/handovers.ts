/** Asks the leader of an ensemble to hand over to another member, with the command that an operator would send. */
import { onAbort } from "#common/waits";
import type { PlannedHandover } from "#protocol/cluster/leader-planner";
import { adminRequest } from "#protocol/messages";
import type { Bus, Clock } from "#protocol/ports";

/** @returns whether each handover has succeeded within `timeoutMs`. A failed one is not repeated, but planned again. */
export function handOver(
  { bus, clock }: { readonly bus: Bus; readonly clock: Clock },
  handovers: readonly PlannedHandover[],
  firstId: number,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<boolean> {
  return new Promise((resolve) => {
    const open = new Set(handovers.map((_, at) => firstId + at));
    let hasFailed = false;
    const end = (): void => {
      subscription.close();
      forgetSignal();
      clock.clearTimer(timer);
      resolve(open.size === 0 && !hasFailed);
    };
    const timer = clock.setTimer(end, timeoutMs);
    const forgetSignal = onAbort(signal, end);
    const subscription = bus.subscribe({ kind: "reply", id: bus.address }, ({ messages }) => {
      for (const message of messages)
        if (message.type === "adminDone" && open.delete(message.id)) hasFailed ||= message.code !== "ok";
      if (open.size === 0) end();
    });
    for (const [at, { ensemble, from, to }] of handovers.entries()) {
      const parts = { command: "stepDown", ensemble, options: JSON.stringify({ to, isForBalance: true }) } as const;
      bus.publish({ kind: "admin", node: from }, [adminRequest(firstId + at, parts, timeoutMs)]);
    }
  });
}
