/** The size limit of values in each ensemble. */
import { rootEnsemble } from "#machines/protocol/cluster-state";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { defaultMaxValueBytes } from "#machines/protocol/object";
import type { Settings } from "#machines/protocol/settings";

/**
 * Returns the settings for an ensemble. The root ensemble ignores a `maxValueBytes` below the default, because the cluster state might not fit, and
 * nodes could then neither join nor be removed.
 */
export function settingsFor(ensemble: EnsembleName, settings: Settings): Settings {
  const isTooSmall = ensemble === rootEnsemble && settings.maxValueBytes < defaultMaxValueBytes;
  return isTooSmall ? { ...settings, maxValueBytes: defaultMaxValueBytes } : settings;
}
