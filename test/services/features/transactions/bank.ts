/** Two accounts with 200 in all, on three nodes in virtual time. */
// The first `transaction` loads this module, which takes time that is not virtual.
import "#services/features/transactions/client/transaction";
import type { Batch } from "#protocol/ports";
import type { EnsembleClient } from "#services/types/public-types";
import { serving } from "../locks/clients.ts";

/** @param tag precedes the keys of both accounts. */
export async function bank(tag = "") {
  const cluster = await serving();
  const end = <T>(call: Promise<T>, ms?: number) => cluster.result(call, ms);
  const storeOf = (name: string) => cluster.client(name).ensemble<number>("demo");
  const store = storeOf("app");
  await end(store.atomic().put(`${tag}a`, 100).put(`${tag}b`, 100).commit());
  // The followers finish their first exchange, which could otherwise fetch what a test makes the network lose.
  await cluster.clock.advance(1000);
  const balances = async () => (await end(store.getMany([`${tag}a`, `${tag}b`]))).map((entry) => entry?.value);
  const codeOf = (call: Promise<unknown>) =>
    end(call).then(
      () => "ok",
      (error) => error.code ?? error,
    );
  return { cluster, end, store, storeOf, balances, codeOf };
}

export function transfer(store: EnsembleClient<number>, amount: number, options = {}, tag = "") {
  return store.transaction(async (tx) => {
    const [a, b] = await tx.getMany([`${tag}a`, `${tag}b`]);
    tx.put(`${tag}a`, a!.value - amount);
    tx.put(`${tag}b`, b!.value + amount);
  }, options);
}

/** Whether the frame replicates this key. */
export function puts({ messages }: Batch, key: string): boolean {
  return messages.some((message) => message.type === "put" && message.object.key === key);
}
