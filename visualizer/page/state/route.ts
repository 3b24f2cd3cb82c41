/** Keeps the current view in the browser's address. */
import { computed, signal } from "@preact/signals";
import { changedRoute, type PaneParam, readRoute, type Route, routeHash } from "../../history/address.ts";

export const route = signal(readRoute(location.hash));

/** Navigates to a changed route. With `quiet`, it replaces the current address in the browser's history. */
export function go(change: Partial<Route>, quiet = false): void {
  const next = changedRoute(route.peek(), change);
  const hash = routeHash(next);
  if (hash === routeHash(route.peek())) return;
  if (quiet) history.replaceState(null, "", hash);
  else history.pushState(null, "", hash);
  route.value = next;
}

addEventListener("hashchange", () => (route.value = readRoute(location.hash)));
addEventListener("popstate", () => (route.value = readRoute(location.hash)));

/** Reads like a signal. */
export interface Param<T> {
  value: T;
}

export function setParams(params: Route["params"]): void {
  go({ params: { ...route.peek().params, ...params } }, true);
}

function param<T>(name: PaneParam, read: (text: string) => T, write: (value: T) => string): Param<T> {
  const current = computed(() => read(route.value.params[name] ?? ""));
  return {
    get value() {
      return current.value;
    },
    set value(next) {
      setParams({ [name]: write(next) });
    },
  };
}

export const textParam = (name: PaneParam): Param<string> => param(name, String, String);
export const flagParam = (name: PaneParam): Param<boolean> => param(name, Boolean, (isOn) => (isOn ? "1" : ""));

/** Changes with the route, but not with the choices of single panes. */
export const subject = computed(() => routeHash({ ...route.value, params: {} }));
