// Runs seeds of the operator who wipes nodes on the built project: node test/simulation/wipe-sweep.mjs [FIRST_SEED] [LAST_SEED]
import { simulateWipes } from "../../dist/simulation/wipes/run.js";
import { sweep } from "./sweep.mjs";

await sweep("wipe-sweep.mjs", simulateWipes);
