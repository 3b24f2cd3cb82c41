// @module-tag slow
/** The rows of docs/reference/LIMITS.md about the ring's own commands. */
import { strictEqual } from "node:assert";
import { checkVnodeCommands } from "#api/wiring/validate";
import { oneNode, times } from "./one-node.ts";
import { limit } from "./rows.ts";

limit("name of an own command", async ({ figure, at, past }) => {
  const name = "a".repeat(figure(1));
  const { client, end } = await oneNode({ vnodeCommands: { [name]: () => 1 } });
  await at(end(client.ring("b").command("k", name)));
  await past(end(client.ring("b").command("k", `${name}a`)), figure(1));
  await past(() => checkVnodeCommands({ [`${name}a`]: () => 1 }), figure(1), "CONFIG");
});

limit("running calls of one", async ({ figure, at, past }) => {
  const running: (() => void)[] = [];
  const hold = (): Promise<void> => new Promise((resolve) => running.push(resolve));
  const { cluster, client, end } = await oneNode({ vnodeCommands: { hold, other: () => 1 } });
  const size = 2 ** 18;
  for (const [count, argument] of [
    [figure(), undefined],
    [figure(1) / size, Buffer.alloc(size)],
  ] as const) {
    // Calls count until their handlers settle, so they may time out meanwhile.
    const call = (name: string) => client.ring("b", { n: 4 }).command("k", name, argument, { timeoutMs: 20 });
    const atOnce = argument === undefined ? 500 : 1;
    for (let sent = 0; sent < count; sent += 4 * atOnce)
      await end(Promise.allSettled(times(atOnce, () => call("hold"))));
    await at(() => strictEqual(running.length, count));
    await past(end(call("hold")), "busy");
    await at(end(call("other")));
    for (const resolve of running.splice(0)) resolve();
    await cluster.clock.advance(10);
  }
});
