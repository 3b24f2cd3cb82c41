/**
 * Finds a transition that stays inside a parallel state, but leaves all of its regions. Those without a target then
 * return to their initial states.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { domainOf } from "#common/xstate-conflicts";
import { definitionsOf, nameTransition, nodesBelow, pathOf } from "../../engine/chart.ts";
import { routeEvent } from "../../engine/routes.ts";
import type { Fault } from "../finding.ts";
import { atTransition, lineOf } from "./parts.ts";

const statesIn = (node: AnyStateNode): AnyStateNode[] =>
  Object.values(node.states).filter(({ type }) => type !== "history");

/** Whether a state can forget which of its states was active, when it is left from `source` and entered again. */
function canForget(node: AnyStateNode, source: AnyStateNode): boolean {
  const [initial] = node.type === "compound" ? node.initial.target : [];
  if (initial?.type === "history" && initial.history === "deep") return false;
  const current = statesIn(node).find((one) => initial !== undefined && lineOf(source).includes(one));
  const candidates = current === undefined ? statesIn(node) : [current];
  const isRestored = initial === undefined || initial.type === "history";
  return candidates.some((one) => (!isRestored && one !== initial) || canForget(one, source));
}

function resetRegions(parallel: AnyStateNode, transition: AnyTransitionDefinition): AnyStateNode[] {
  const { source, target = [] } = transition;
  if (target.some((one) => one === parallel || (one.type === "history" && one.parent === parallel))) return [];
  return statesIn(parallel).flatMap((region) => {
    if (!target.some((one) => lineOf(one).includes(region))) return canForget(region, source) ? region : [];
    return region.type === "parallel" ? resetRegions(region, transition) : [];
  });
}

function resetBy(transition: AnyTransitionDefinition): Fault[] {
  const { source, target = [], reenter, eventType } = transition;
  const domain = domainOf(transition, {});
  if (domain?.type !== "parallel" || eventType === routeEvent || (reenter && source === domain)) return [];
  const regions = resetRegions(domain, transition);
  if (regions.length === 0) return [];
  const names = regions.map((region) => `"${pathOf(region)}"`).join(", ");
  const message = `${nameTransition(transition)} leaves all regions, and so resets ${names}: let each region handle the event itself, or name a target in each`;
  const own = lineOf(source).find(({ parent }) => parent === domain);
  const isJump = own !== undefined && target.some((one) => !lineOf(one).includes(own));
  const isAdvisory = !isJump || regions.every((region) => lineOf(region).includes(own));
  const doubts = ["the reset may be intended"];
  return [
    {
      kind: "reset-region",
      key: message,
      message,
      subject: atTransition(transition),
      doubts,
      ...(isAdvisory && { isAdvisory }),
    },
  ];
}

export const regionResets = (machine: AnyStateMachine): Fault[] =>
  nodesBelow(machine.root).flatMap(definitionsOf).flatMap(resetBy);
