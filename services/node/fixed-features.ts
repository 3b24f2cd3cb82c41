/**
 * The optional features of ensembles with fixed members. No cluster state lists their enabled features (decision 0022), so they go by the versions
 * that their members have announced.
 */
import { expiryClockFeature, type Versions, writeChainsFeature } from "#protocol/cluster/features";
import { missedWritesFeature } from "#protocol/consensus/lag";

/** The versions of each member, or undefined for one that has not announced itself since this node started. */
export type MemberVersions = readonly (Versions | undefined)[];

const announcedFeatures: readonly string[] = [
  "copied-epochs",
  "exact-copies",
  expiryClockFeature,
  missedWritesFeature,
  writeChainsFeature,
];

/** Reap floors need no announcement, because each member reports its floor before a tombstone is reaped. */
export function fixedMembersUse(feature: string, members: () => MemberVersions): boolean {
  if (!announcedFeatures.includes(feature)) return feature === "reap-floor";
  return members().every((versions) => versions?.features.includes(feature) === true);
}

export function fixedMembersLack(feature: string, members: MemberVersions): boolean {
  return members.some((versions) => versions?.features.includes(feature) === false);
}
