/**
 * Finds the imports that fail only after they have loaded: they connect to a service, or leave a failing promise or
 * timer. Under a test runner they would fail the run, or keep it from ending.
 */
import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { setTimeout } from "node:timers/promises";
import { watchBlocked } from "../../side-effects/block.ts";

const connecting = new Set(["GETADDRINFOREQWRAP", "TCPCONNECTWRAP", "PIPECONNECTWRAP"]);

/** Work that a module starts at once begins within a few turns of the event loop. */
const turns = 3;

/** Attributes to the import `name` whatever `load` starts. */
export type Attribute = (name: string, load: () => unknown) => unknown;

/** @returns the result of `run`, and the reason for each import that has failed in the background */
export async function watchImports<T>(
  run: (attribute: Attribute) => Promise<T>,
): Promise<{ readonly result: T; readonly failed: ReadonlyMap<string, unknown> }> {
  const current = new AsyncLocalStorage<string>();
  const failed = new Map<string, unknown>();
  const blame = (reason: unknown): void => {
    const name = current.getStore();
    if (name !== undefined && !failed.has(name)) failed.set(name, reason);
  };
  const hook = createHook({ init: (_, type) => void (connecting.has(type) && blame("it opens a connection")) });
  hook.enable();
  process.on("unhandledRejection", blame).on("uncaughtException", blame);
  try {
    const onBlocked = (call: string): void =>
      void (/^(net\.connect|http|dns|fetch)/.test(call) && blame("it opens a connection"));
    const result = await watchBlocked(onBlocked, () => run((name, load) => current.run(name, load)));
    for (let turn = 0; turn < turns; turn += 1) await setTimeout(1);
    return { result, failed };
  } finally {
    process.off("unhandledRejection", blame).off("uncaughtException", blame);
    hook.disable();
    current.disable();
  }
}
