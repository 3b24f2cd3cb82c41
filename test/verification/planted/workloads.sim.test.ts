/** The checkers of the workloads detect their planted bugs. The short run hunts only two of the rare ones. */
import { describeLong } from "#test/support/long";
import { describePlants } from "./hunt.ts";
import { workloadPlants } from "./plants.ts";
import { rare } from "./plants/rare.ts";

const long = rare.map(({ name }) => name).filter((name) => name !== "earlyCheckpoint" && name !== "droppedCopy");

describePlants(workloadPlants.filter(({ name }) => !long.includes(name)));
describeLong(() => describePlants(workloadPlants.filter(({ name }) => long.includes(name))));
