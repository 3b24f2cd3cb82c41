/** The client processes of bank.test.ts. */
import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { connect, QuorateError } from "#api/client";
import type { EnsembleClient } from "#services/types/public-types";

export const accounts = Array.from({ length: 10 }, (_, n) => `accounts/${n}`);

/** A call can end with these codes while its leader or the whole machine is slow or gone. */
export function isTransient(error: unknown): boolean {
  const codes = ["UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT", "PRECONDITION_FAILED"];
  return error instanceof QuorateError && codes.includes(error.code);
}

/**
 * Runs one client for each name, until the process is killed. Each transfer also increments the client's key `transfers/NAME`. The client prints its
 * name and that count for each acknowledged transfer.
 */
export async function runClients(servers: string, cluster: string, pauseMs: string, ...names: string[]): Promise<void> {
  await Promise.all(
    names.map(async (name) => {
      const store = (await connect({ cluster, servers })).ensemble<number>("demo");
      for (;;) {
        try {
          console.log(`${name} ${await transfer(store, name)}`);
        } catch (error) {
          if (!isTransient(error)) throw error;
        }
        await delay(randomInt(Number(pauseMs) + 1));
      }
    }),
  );
}

function transfer(store: EnsembleClient<number>, name: string): Promise<number> {
  const first = randomInt(accounts.length);
  const keys = [accounts[first]!, accounts[(first + randomInt(1, accounts.length)) % accounts.length]!];
  return store.transaction(async (tx) => {
    const [from, to, done] = await tx.getMany([...keys, `transfers/${name}`]);
    const amount = Math.min(from!.value, randomInt(1, 50));
    const count = (done?.value ?? 0) + 1;
    tx.put(from!.key, from!.value - amount);
    tx.put(to!.key, to!.value + amount);
    tx.put(`transfers/${name}`, count);
    return count;
  });
}
