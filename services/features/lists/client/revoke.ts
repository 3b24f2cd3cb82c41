/** `ensemble.revoke`. Each request names one grant, so a late one cannot hit the next holder. */
import type { EnsembleName } from "#protocol/identifiers";
import { fencingTokenOf, fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import { checkKey, checkOptions, formatArgument, invalid } from "../../../rpc/arguments.ts";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import type { RequestSender } from "../../../rpc/requests.ts";
import type { RevokeOptions } from "../../../types/public-types.ts";
import { readClaimedLocks } from "./claimed-locks.ts";

export async function revokeHolders(
  requests: RequestSender,
  ensemble: EnsembleName,
  name: string,
  options: RevokeOptions = {},
): Promise<number> {
  checkKey(name);
  checkOptions(options, 1, ["fencingToken"]);
  const { fencingToken, ...call } = options;
  // A token that is undefined by mistake must not revoke all holders.
  if ("fencingToken" in options && typeof fencingToken !== "bigint")
    throw invalid(`fencingToken takes a bigint, not ${formatArgument(fencingToken)}`);
  let count = 0;
  for await (const { key, holders } of readClaimedLocks(requests, ensemble, name, call))
    for (const { token } of holders) {
      if (fencingToken !== undefined && fencingTokenOf(token) !== fencingToken) continue;
      const command = commandOf(ensemble, "revoke", key, { value: toJsonBytes(token) });
      const wasHeld = await requests.call(command, call, (response) => {
        throwFailure(response, command);
        return fromJsonBytes(response.value) === true;
      });
      if (wasHeld) count += 1;
    }
  return count;
}
