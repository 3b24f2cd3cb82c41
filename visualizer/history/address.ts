/**
 * The page's address encodes the current view, so that every view can be linked:
 * `/#/c/<cluster>/e/<ensemble>/p/<node>?view=chart&machine=peer&at=<node>:<boot>:<n>&f=<filter>`.
 */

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
  /** What single panes have chosen. An empty choice is left out. */
  readonly params: Readonly<Partial<Record<PaneParam, string>>>;
}

const listParams = ["status", "id", "page", "term", "state"] as const;
const actorParams = ["child", "member", "step"] as const;
export const paneParams = [
  "steps",
  "heartbeats",
  "all",
  "drawn",
  "prefix",
  "key",
  ...listParams,
  ...actorParams,
] as const;
export type PaneParam = (typeof paneParams)[number];

export function readRoute(hash: string): Route {
  const [path = "", query = ""] = hash.replace(/^#/, "").split("?");
  const params = new URLSearchParams(query);
  const segments = path.split("/");
  const part = (name: string): string | null => {
    const found = segments.find((_, at) => at > 0 && at % 2 === 0 && segments[at - 1] === name);
    try {
      return !found ? null : decodeURIComponent(found);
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
    params: Object.fromEntries(paneParams.flatMap((name) => (params.get(name) ? [[name, params.get(name)]] : []))),
  };
}

/** Returns the route after a change. The choices within a kind of durable actor, or within one actor, end with it. */
export function changedRoute(from: Route, change: Partial<Route>): Route {
  const next = { ...from, ...change };
  const hasLeft = (...fields: readonly (keyof Route)[]): boolean =>
    fields.some((field) => from[field] !== null && next[field] !== from[field]);
  const ofKind = hasLeft("view", "group", "machine");
  const ended = [...(ofKind ? listParams : []), ...(ofKind || next.node !== from.node ? actorParams : [])];
  return { ...next, params: { ...next.params, ...Object.fromEntries(ended.map((name) => [name, ""])) } };
}

export function routeHash(route: Route): string {
  const part = (name: string, value: string | null): string =>
    value === null || value === "" ? "" : `/${name}/${encodeURIComponent(value)}`;
  const params = new URLSearchParams();
  if (route.view !== "cluster") params.set("view", route.view);
  if (route.machine !== null) params.set("machine", route.machine);
  if (route.at !== null) params.set("at", route.at);
  if (route.filter !== "") params.set("f", route.filter);
  if (route.test !== null) params.set("test", route.test);
  for (const name of paneParams) if (route.params[name]) params.set(name, route.params[name]);
  const query = params.toString();
  return `#${part("c", route.cluster)}${part("e", route.group)}${part("p", route.node)}${query === "" ? "" : `?${query}`}`;
}
