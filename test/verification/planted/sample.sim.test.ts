// @module-tag quick
/** The planted bugs that `npm test` hunts. planted.sim.test.ts has the others. */
import { describePlants, sample } from "./hunt.ts";

describePlants(sample);
