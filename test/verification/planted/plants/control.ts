/** Control messages pass the data, but not what they depend on: PROTOCOL R7, R31 and R32. */
import { type Plant, seedsFrom } from "../plant.ts";
import { scripted } from "../script.ts";
import { under } from "./progress.ts";

export const control: readonly Plant[] = [
  {
    name: "R7 control",
    what: "the reply to a fact commit leaves before the promise and the fact are durable",
    edits: [["services/runtime/outbox.ts", "#turnSaving(label: string): OutboxTurn | null {", "$& return ran(null);"]],
    run: scripted({ seconds: 2 }),
    seeds: seedsFrom(1, 8),
    judge: "durability",
  },
  {
    name: "R32",
    what: "a renewal waits behind its client's other calls",
    edits: [["services/rpc/command.ts", "readRepair, isUrgent }", "readRepair, isUrgent: ran(false) }"]],
    ...under("surge"),
    judge: "sessions",
  },
];
