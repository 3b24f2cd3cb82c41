/** Control messages pass the data, but not what they depend on: PROTOCOL R7, R31 and R32. */
import { type Plant, replace } from "../plant.ts";
import { firstSeeds, scripted } from "../script.ts";
import { constant, under } from "./progress.ts";

type CommandModule = typeof import("#services/rpc/command");

export const control: readonly Plant[] = [
  {
    name: "R7 control",
    what: "the reply to a fact commit leaves before the promise and the fact are durable",
    variant: [constant("#services/runtime/outbox", "Outbox", "isSaved", true)],
    run: scripted({ seconds: 2 }),
    seeds: firstSeeds(8),
    judge: "durability",
  },
  {
    name: "R32",
    what: "a renewal waits behind its client's other calls",
    variant: [
      replace<CommandModule>("#services/rpc/command", (original, ran) => ({
        commandOf: (...parts) => {
          ran();
          return { ...original.commandOf(...parts), isUrgent: false };
        },
      })),
    ],
    ...under("surge"),
    judge: "sessions",
  },
];
