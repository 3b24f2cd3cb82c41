/** A holder gets stuck, and a warden revokes its lock (L15). The holder is sometimes cut off meanwhile. */
import type { Session } from "#services/types/public-types";
import { homeTag, type SimulatedClient } from "../../cluster.ts";
import { codeOf, count, pause, type Stage } from "../stage.ts";

const ttlMs = 3000;

/** @param clients receives the holder's client, so that the caller can end it. */
export async function revokeStuck(
  stage: Stage,
  warden: SimulatedClient,
  clients: SimulatedClient[],
  counts: Record<string, number>,
): Promise<void> {
  const random = stage.random("revocations");
  const holder = stage.cluster.client("stuck", ttlMs);
  clients.push(holder);
  const takeTurn = async (name: string, session: Session): Promise<void> => {
    const beganMs = stage.cluster.nowMs;
    const stuck = await holder.ensemble.acquire(name, { session, timeoutMs: ttlMs });
    const { fencingToken } = stuck;
    const fault = random.pick(["writes", "writes", "sleeps", "is cut off"] as const);
    if (fault === "is cut off") {
      holder.bus.setConnected(false);
      stage.after(random.pick([500, 2 * ttlMs]), () => holder.bus.setConnected(true));
    }
    if ((await warden.ensemble.revoke(name, { fencingToken })) === 0) return;
    if (fault === "writes" && (await holder.ensemble.put(name, "late", { guard: stuck }).then(() => "", codeOf)) === "")
      stage.found("locks", `revoked: ${fencingToken} guards a write that began after its revocation`);
    const next = await warden.ensemble.acquire(name, { timeoutMs: 4 * ttlMs }).catch(codeOf);
    if (typeof next === "string") {
      if (stage.isCalmSince(beganMs - ttlMs)) stage.missed("locks", `revoked: ${name} stays taken, with ${next}`);
      return;
    }
    if (stuck.isHeld || !stuck.signal.aborted)
      stage.found(
        "locks",
        `revoked: ${next.fencingToken} is granted before the holder of ${fencingToken} knows of its loss`,
      );
    count(counts, "revocations");
    await next.release();
  };
  for (let turn = 0; !stage.isHealed; turn += 1) {
    const session = await holder.ensemble.session({ ttlMs }).catch(codeOf);
    if (typeof session !== "string") {
      await takeTurn(`${homeTag}stuck/${turn}`, session).catch(codeOf);
      await session.end();
    }
    await pause(warden, random.exponential(1500));
  }
}
