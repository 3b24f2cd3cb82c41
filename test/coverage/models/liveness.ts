/** What a node's beats, and the answers to them, say to the chart of another node's liveness. */
import { defineModel } from "quorate/coverage";
import { livenessMachine } from "#machines/liveness/machine";

export const livenessModel = defineModel(livenessMachine, { name: "liveness" });
