/**
 * The page's address encodes the current view, so that every view can be linked:
 * `/#/c/<cluster>/e/<ensemble>/p/<node>?view=chart&machine=peer&at=<node>:<boot>:<n>&f=<filter>`.
 */
import { signal } from "@preact/signals";

export const views = [
  "cluster",
  "nodes",
  "chart",
  "sequence",
  "log",
  "why",
  "keys",
  "locks",
  "actors",
  "controls",
] as const;
export type PageView = (typeof views)[number];

export interface Route {
  readonly cluster: string;
  /** The chosen ensemble or other owner of actors, or null. */
  readonly group: string | null;
  /** A node, a lock, or an actor of an application. */
  readonly node: string | null;
  readonly view: PageView;
  readonly machine: string | null;
  /**
   * The selected moment: `<node>:<boot>:<n>` for a record, `entry:<serial>` for another entry, or null for the live
   * state.
   */
  readonly at: string | null;
  readonly filter: string;
  /** The planned test that is being played, and its step, such as `3.2`. */
  readonly test: string | null;
}

function readRoute(hash: string): Route {
  const [path = "", query = ""] = hash.replace(/^#/, "").split("?");
  const params = new URLSearchParams(query);
  const part = (name: string): string | null => {
    const found = new RegExp(`/${name}/([^/]+)`).exec(path)?.[1];
    try {
      return found === undefined ? null : decodeURIComponent(found);
    } catch {
      return null;
    }
  };
  return {
    cluster: part("c") ?? "",
    group: part("e"),
    node: part("p"),
    view: views.find((view) => view === params.get("view")) ?? "cluster",
    machine: params.get("machine"),
    at: params.get("at"),
    filter: params.get("f") ?? "",
    test: params.get("test"),
  };
}

function routeHash(route: Route): string {
  const part = (name: string, value: string | null): string =>
    value === null || value === "" ? "" : `/${name}/${encodeURIComponent(value)}`;
  const params = new URLSearchParams();
  if (route.view !== "cluster") params.set("view", route.view);
  if (route.machine !== null) params.set("machine", route.machine);
  if (route.at !== null) params.set("at", route.at);
  if (route.filter !== "") params.set("f", route.filter);
  if (route.test !== null) params.set("test", route.test);
  const query = params.toString();
  return `#${part("c", route.cluster)}${part("e", route.group)}${part("p", route.node)}${query === "" ? "" : `?${query}`}`;
}

export const route = signal(readRoute(location.hash));

/** Navigates to a changed route. With `quiet`, it replaces the current address in the browser's history. */
export function go(change: Partial<Route>, quiet = false): void {
  const next = { ...route.peek(), ...change };
  const hash = routeHash(next);
  if (hash === routeHash(route.peek())) return;
  if (quiet) history.replaceState(null, "", hash);
  else history.pushState(null, "", hash);
  route.value = next;
}

addEventListener("hashchange", () => (route.value = readRoute(location.hash)));
addEventListener("popstate", () => (route.value = readRoute(location.hash)));
