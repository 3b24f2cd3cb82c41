/** `ensemble.count` */
import type { EnsembleName } from "#protocol/identifiers";
import { type CountResponse, maxListed } from "#protocol/operations/list";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import { checkOptions, invalid } from "../../../rpc/arguments.ts";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import type { RequestSender } from "../../../rpc/requests.ts";
import { ignoredByRangeReads } from "../../../rpc/shared-options.ts";
import type { CallOptions, Selector } from "../../../types/public-types.ts";
import { readPage } from "./list.ts";
import { rangeOf, startOf } from "./selector.ts";

export async function countKeys(
  requests: RequestSender,
  ensemble: EnsembleName,
  selector: Selector | undefined,
  options: CallOptions = {},
): Promise<number> {
  checkOptions(options, 1, [], ignoredByRangeReads);
  const { timeoutMs, signal } = options;
  const call = { timeoutMs, signal };
  const range = rangeOf(selector);
  const page = { after: "", reverse: false, values: false, limit: maxListed };
  for (let listedIn = 0; ;) {
    const value = toJsonBytes({ start: startOf(range), end: range.end, ...page, countsAfter: listedIn });
    const command = commandOf(ensemble, "list", range.prefix, { value });
    const body = await requests.call(command, call, (response) => {
      throwFailure(response, command);
      return fromJsonBytes(response.value) as CountResponse | undefined;
    });
    if (body === undefined) throw invalid(`the leader of ${ensemble} cannot count yet: upgrade its node`);
    if ("count" in body) return body.count;
    listedIn = body.listIn;
    let after = "";
    do after = (await readPage(requests, ensemble, range, { ...page, after }, call)).next;
    while (after !== "");
  }
}
