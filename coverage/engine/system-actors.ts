/**
 * A machine runs alone here, so `system.get("menu")` finds nothing, and XState sends an event without a target back to
 * the machine. This module gives such an event a named stand-in. Other code still sees that the actor is absent.
 */
import type { AnyStateMachine } from "xstate";
import { type BuiltInAction, type Resolve, withResolve } from "#common/xstate-internals";
import { replaceActions } from "./actions.ts";
import { nodesBelow } from "./chart.ts";
import { ownCode } from "./own-code.ts";
import { attempt } from "./recording-proxy.ts";

interface Scope {
  readonly system: { get: (id: string) => unknown };
}

const standIn = (id: string): object => ({ id, _send: () => undefined });

export function standInForSystemActors(machine: AnyStateMachine): void {
  // An actor that the machine invokes itself is absent in the application whenever it is absent here.
  const invoked = nodesBelow(machine.root).flatMap(({ invoke }) => invoke.map(({ systemId }) => systemId));
  // A machine that looks up its own name means itself, so that event must return.
  const ownIds = new Set([...invoked, machine.id, (machine.config as { systemId?: string }).systemId]);

  const withLookups = <T>({ system }: Scope, onAbsent: (id: string) => unknown, work: () => T): T => {
    const { get } = system;
    system.get = ownCode((id: string) => get(id) ?? (ownIds.has(id) ? undefined : onAbsent(id)));
    try {
      return work();
    } finally {
      system.get = get;
    }
  };

  const targetOf = (scope: Scope, find: () => unknown): unknown => {
    const absent: string[] = [];
    const findStandIn = (): unknown =>
      absent.length > 0 ? attempt(() => withLookups(scope, standIn, find)) : undefined;
    try {
      return withLookups(scope, (id) => void absent.push(id), find) ?? findStandIn();
    } catch (error) {
      // `forwardTo` throws if it has no target.
      const found = findStandIn();
      if (found === undefined) throw error;
      return found;
    }
  };

  /** @param sought the absent actors that the enclosing `enqueueActions` has looked up */
  const redirected = (action: unknown, sought: readonly string[] = []): unknown => {
    if (typeof action !== "function" || !Object.hasOwn(action, "resolve")) return action;
    const { to, collect, resolve } = action as unknown as BuiltInAction & { readonly resolve: Resolve };
    if (collect !== undefined)
      return withResolve(action, (scope, ...rest) => {
        const absent = new Set<string>();
        const run = (): unknown => resolve(scope, ...rest);
        const [snapshot, params, enqueued] = withLookups(scope as Scope, (id) => void absent.add(id), run) as unknown[];
        return [snapshot, params, (enqueued as unknown[] | undefined)?.map((one) => redirected(one, [...absent]))];
      });
    const isLost = "to" in action && to === undefined && sought.length > 0;
    if (typeof to !== "function" && !isLost) return action;
    return withResolve(action, (scope, snapshot, args, params, own, ...rest) => {
      const target = (): unknown =>
        typeof to === "function"
          ? targetOf(scope as Scope, () => to(args, params))
          : standIn(sought.toSorted().join(" or "));
      return resolve(scope, snapshot, args, params, { ...own, to: target }, ...rest);
    });
  };
  replaceActions(machine, (action) => redirected(action));
}
