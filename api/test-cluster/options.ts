/** Validates the options of `startTestCluster`, and fills in their defaults. */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import { maxMembers } from "#protocol/consensus/quorum";
import { makeSettings, type Settings } from "#protocol/settings";
import { checkModifiers, checkName, checkShape, checkVnodeCommands, formatOption, refuse } from "../wiring/validate.ts";
import type { TestClusterOptions } from "./types.ts";

const maxEnsembles = 1000;

/** The application's functions, which every node gets. */
export type NodeFunctions = { readonly [K in "modifiers" | "vnodeCommands"]: NonNullable<TestClusterOptions[K]> };

export interface ClusterPlan {
  readonly functions: NodeFunctions;
  readonly names: readonly NodeName[];
  readonly ensembles: readonly EnsembleName[];
  readonly settings: Settings;
  readonly storeOutcomes: boolean;
}

/** @throws QuorateError CONFIG that names the option and what it takes. */
export function readOptions(options: TestClusterOptions): ClusterPlan {
  checkShape("startTestCluster", options, [
    "nodes",
    "ensembles",
    "settings",
    "modifiers",
    "vnodeCommands",
    "storeOutcomes",
  ]);
  const { nodes = 3, ensembles = ["test"], settings = {}, modifiers = {}, vnodeCommands = {} } = options;
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > maxMembers)
    refuse(`nodes takes a whole number from 1 to ${maxMembers}, not ${formatOption(nodes)}`);
  const { storeOutcomes = false } = options;
  if (typeof storeOutcomes !== "boolean")
    refuse(`storeOutcomes takes true or false, not ${formatOption(storeOutcomes)}`);
  checkEnsembles(ensembles);
  checkModifiers(modifiers);
  checkVnodeCommands(vnodeCommands);
  if (typeof settings !== "object" || settings === null || Array.isArray(settings))
    refuse("settings takes an object, such as { requestTimeoutMs: 1000 }");
  const names = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
  return {
    names,
    ensembles: [...ensembles],
    settings: makeSettings(settings),
    functions: { modifiers, vnodeCommands },
    storeOutcomes,
  };
}

function checkEnsembles(ensembles: unknown): void {
  if (!Array.isArray(ensembles)) refuse('ensembles takes an array of names, such as ["accounts"]');
  if (ensembles.length > maxEnsembles) refuse(`ensembles takes at most ${maxEnsembles} names, not ${ensembles.length}`);
  for (const name of ensembles) checkName("a name in ensembles", name);
  if (ensembles.includes(rootEnsemble)) refuse(`the ensemble name ${rootEnsemble} is the cluster's own`);
  if (new Set(ensembles).size < ensembles.length) refuse("ensembles names an ensemble twice");
}
