// Runs seeds of TTLs under changes of leader on the built project: node test/simulation/expiry-sweep.mjs [FIRST_SEED] [LAST_SEED]
import { simulateExpiry } from "../../dist/simulation/expiry/run.js";
import { sweep } from "./sweep.mjs";

await sweep("expiry-sweep.mjs", simulateExpiry);
