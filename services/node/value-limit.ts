/** The size limit of values in each ensemble. */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { EnsembleName } from "#protocol/identifiers";
import { largestValueBytes } from "#protocol/consensus/object";
import type { Settings } from "#protocol/settings";

/**
 * Returns the settings for an ensemble. The root ensemble ignores `maxValueBytes`, because the cluster state might not fit, and nodes could then
 * neither join nor be removed.
 */
export function settingsFor(ensemble: EnsembleName, settings: Settings): Settings {
  return ensemble === rootEnsemble ? { ...settings, maxValueBytes: largestValueBytes } : settings;
}
