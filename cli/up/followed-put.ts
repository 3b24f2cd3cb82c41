/** The put and the get that the page of `quorate up` replays. The nodes trace their messages, and each outcome becomes a note. */
import { makeId, systemRandom } from "#api/wiring/system-ports";
import { QuorateError } from "#common/errors";
import { followedKeyPrefix } from "#protocol/trace";
import { storeNamed } from "#services/client/stores";
import type { QuorateClient } from "#services/types/public-types";
import type { PutOutcome } from "#visualizer/history/stream";
import type { CommandPort } from "#visualizer/server/commands";
import { text } from "../inspect/inspector-commands.ts";

/** Somebody watches the page, and should soon see why a put fails. */
const call = { timeoutMs: 4000 };

/** A command succeeds even if its call fails, because the failure is what the page then shows. */
export function followedCommands(client: QuorateClient): Record<"sample.put" | "sample.get", CommandPort> {
  let isBusy = false;
  const command = (op: "put" | "get"): CommandPort => ({
    changes: true,
    args: ["ensemble"],
    run: async (args, noted) => {
      const name = text(args, "ensemble");
      // A node follows one call at a time.
      if (isBusy) throw new QuorateError("UNAVAILABLE", "another put or get is under way");
      isBusy = true;
      const put = await callOnce(client, op, name).finally(() => (isBusy = false));
      noted?.(`${op} of ${put.key}: ${put.code}`, { put });
      return { ...put };
    },
  });
  return { "sample.put": command("put"), "sample.get": command("get") };
}

async function callOnce(client: QuorateClient, op: "put" | "get", name: string): Promise<PutOutcome> {
  const key = makeId(followedKeyPrefix, systemRandom);
  const startMs = performance.now();
  let ensemble = name;
  const outcome = (code: string, message: string): PutOutcome => ({
    ...(op === "get" && { op }),
    ensemble,
    key,
    code,
    message,
    tookMs: performance.now() - startMs,
  });
  try {
    const store = await storeNamed(client, name, call);
    if ("shardOf" in store) ensemble = await store.shardOf(key, call);
    await (op === "put" ? store.put(key, "hello", call) : store.get(key, call));
    return outcome("ok", "");
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code === "INVALID_ARGUMENT") throw error;
    return outcome(error.code, error.message);
  }
}
