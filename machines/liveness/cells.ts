/** The cells that the chart of liveness leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { LivenessEvent } from "./machine.ts";

export const livenessConfigurations = ["unused", "answering", "silent", "stopped"] as const;
export type LivenessConfiguration = (typeof livenessConfigurations)[number];

const afterStop: EmptyCells<LivenessConfiguration> = {
  kind: "ignored",
  name: "ignoreAfterStop",
  why: "the node stops: it sends no beats any more",
  where: ["stopped"],
};
const unused: EmptyCells<LivenessConfiguration> = {
  kind: "ignored",
  name: "ignoreEarlierBeat",
  why: "the beat was sent while this node still led something there",
  where: ["unused"],
};

const silent: EmptyCells<LivenessConfiguration> = {
  kind: "ignored",
  name: "ignoreFurtherSilence",
  why: "the other node is silent already; only an answer changes that",
  where: ["silent"],
};

export const livenessEmptyCells: {
  readonly [T in LivenessEvent["type"]]: readonly EmptyCells<LivenessConfiguration>[];
} = {
  began: [
    { kind: "ignored", name: "ignoreFurtherBeat", why: "only the first beat is news", where: ["answering", "silent"] },
    afterStop,
  ],
  unanswered: [unused, silent, afterStop],
  undelivered: [unused, silent, afterStop],
  answered: [
    unused,
    { kind: "ignored", name: "ignoreFurtherAnswer", why: "it has answered before", where: ["answering"] },
    afterStop,
  ],
  ended: [unused, afterStop],
  stop: [afterStop],
};
