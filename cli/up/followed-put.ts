/** The put that the page of `quorate up` replays. The nodes trace its messages, and its outcome becomes a note. */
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

/** The command succeeds even if the put fails, because the failure is what the page then shows. */
export function followedPutCommand(client: QuorateClient): CommandPort {
  let isBusy = false;
  return {
    changes: true,
    args: ["ensemble"],
    run: async (args, noted) => {
      const name = text(args, "ensemble");
      // A node follows one put at a time.
      if (isBusy) throw new QuorateError("UNAVAILABLE", "another put is under way");
      isBusy = true;
      const put = await putOnce(client, name).finally(() => (isBusy = false));
      noted?.(`put of ${put.key}: ${put.code}`, { put });
      return { ...put };
    },
  };
}

async function putOnce(client: QuorateClient, name: string): Promise<PutOutcome> {
  const key = makeId(followedKeyPrefix, systemRandom);
  const startMs = performance.now();
  let ensemble = name;
  const outcome = (code: string, message: string): PutOutcome => ({
    ensemble,
    key,
    code,
    message,
    tookMs: performance.now() - startMs,
  });
  try {
    const store = await storeNamed(client, name, call);
    if ("shardOf" in store) ensemble = await store.shardOf(key, call);
    await store.put(key, "hello", call);
    return outcome("ok", "");
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code === "INVALID_ARGUMENT") throw error;
    return outcome(error.code, error.message);
  }
}
