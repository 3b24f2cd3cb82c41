// Runs seeds of the cluster that keeps itself whole on the built project: node test/simulation/placement-sweep.mjs [FIRST_SEED] [LAST_SEED]
import { simulatePlacement } from "../../dist/simulation/placement/run.js";
import { sweep } from "./sweep.mjs";

await sweep("placement-sweep.mjs", simulatePlacement);
