/**
 * A client that makes the payments 1, 2, 3… as transactions with `once`, and repeats each until it has a result. All
 * payers make the same payments, and each payment adds 1 to a total. So the result of the n-th must be n (X10).
 */
import type { Transaction } from "#services/types/public-types";
import { homeTag, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, pause } from "../stage.ts";
import type { Books } from "./books.ts";

const totalKey = `${homeTag}paid`;

async function addOne(tx: Transaction<string>): Promise<number> {
  const total = Number((await tx.get(totalKey))?.value ?? 0) + 1;
  tx.put(totalKey, String(total));
  return total;
}

export async function pay(client: SimulatedClient, books: Books, random: SeededRandom, untilMs: number): Promise<void> {
  for (let payment = 1; books.nowMs < untilMs; await pause(client, random.exponential(300))) {
    const timeoutMs = random.pick([150, 1500, 4000]);
    const beganMs = client.clock.now();
    const result = await client.ensemble.transaction(addOne, { once: `${homeTag}${payment}`, timeoutMs }).catch(codeOf);
    books.count(`once: ${typeof result === "number" ? "ok" : result}`);
    if (result === "UNKNOWN_OUTCOME" && client.clock.now() - beganMs < timeoutMs - 1)
      books.found("bank", `payment ${payment} has left its outcome unknown before its timeout`);
    if (typeof result !== "number") continue;
    if (result !== payment) books.found("bank", `payment ${payment} has the result ${result}`);
    payment += 1;
  }
}
