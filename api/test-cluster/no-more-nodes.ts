/** No node ever joins a test cluster, so its `ensureEnsemble` and `ensureKeyspace` do not wait for one. */
import { noMoreNodes } from "#services/cluster/ensure-ensemble";
import type { AdminClient } from "#services/types/admin";
import type { CallOptions } from "#services/types/public-types";

type EnsureCalls = Pick<AdminClient, "ensureEnsemble" | "ensureKeyspace">;

export function withNoMoreNodes({ ensureEnsemble, ensureKeyspace }: EnsureCalls): EnsureCalls {
  return {
    ensureEnsemble: (name, config, options) => ensureEnsemble(name, config, marked(options)),
    ensureKeyspace: (name, config, options) => ensureKeyspace(name, config, marked(options)),
  };
}

function marked(options: CallOptions = {}): CallOptions {
  // The call itself refuses what is no object. A test that sets a timeout may expect it, as its service would get it from a real cluster.
  if (typeof options !== "object" || options === null || options.timeoutMs !== undefined) return options;
  // The signal can be a getter of the prototype, as that of an AbortController is.
  const mark = { signal: options.signal, [noMoreNodes]: true };
  return { ...options, ...mark };
}
