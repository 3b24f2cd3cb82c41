/** Keeps commands for users' data away from the root ensemble, whose value no client can decode. */
import { UsageError } from "#common/coded-error";
import { rootEnsemble } from "#protocol/cluster/cluster-state";

/** @throws UsageError for the root ensemble. */
export function checkUserEnsemble(ensemble: string): void {
  if (ensemble === rootEnsemble)
    throw new UsageError(
      `the ensemble ${rootEnsemble} holds the cluster's own state, not your data: see quorate cluster status`,
    );
}
