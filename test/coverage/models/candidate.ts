/** What happens to a candidate of an election. */
import { defineModel } from "quorate/coverage";
import { candidateMachine } from "#machines/candidate/machine";

export const candidateModel = defineModel(candidateMachine, { name: "candidate" });
