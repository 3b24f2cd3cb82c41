/** What happens to a worker of durable actors. */
import { defineModel } from "quorate/coverage";
import { workerMachine } from "#machines/worker/machine";

export const workerModel = defineModel(workerMachine, { name: "worker" });
