// Runs seeds of the ring's simulation on the built project: node test/simulation/ring-sweep.mjs [FIRST_SEED] [LAST_SEED]
import { simulateRingMoves } from "../../dist/simulation/ring/moves.js";
import { sweep } from "./sweep.mjs";

await sweep("ring-sweep.mjs", simulateRingMoves);
