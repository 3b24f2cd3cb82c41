/** The parts of the benchmark, in the order in which they run. */
import type { Part } from "../part.ts";
import { actors } from "./actors/actors.ts";
import { rate } from "./actors/rate.ts";
import { search } from "./actors/search.ts";
import { workers } from "./actors/workers.ts";
import { ensembles } from "./ensembles.ts";
import { footprint } from "./footprint.ts";
import { gateway } from "./gateway.ts";
import { count, history } from "./history.ts";
import { imports } from "./imports.ts";
import { inspector } from "./inspector.ts";
import { keyspace } from "./keyspace.ts";
import { lists } from "./lists.ts";
import { locks } from "./locks.ts";
import { memory } from "./memory.ts";
import { network } from "./network.ts";
import { counters, once } from "./once.ts";
import { failover, stop } from "./outage.ts";
import { quiet } from "./quiet.ts";
import { ring, ringKeys } from "./ring.ts";
import { scale } from "./scale.ts";
import { sizes } from "./sizes.ts";
import { start } from "./start.ts";
import { store } from "./store.ts";
import { throughput } from "./throughput.ts";
import { tools } from "./tools.ts";
import { warmUp } from "./warm-up.ts";
import { unrelated, watches } from "./watches.ts";

/** These parts write docs/reference/PERFORMANCE.md. */
export const defaultParts: readonly Part[] = [
  throughput,
  quiet,
  memory,
  failover,
  actors,
  workers,
  rate,
  search,
  imports,
  sizes,
  network,
  stop,
  start,
  ensembles,
  lists,
  history,
  count,
  watches,
  unrelated,
  locks,
  once,
  counters,
  gateway,
  keyspace,
  ring,
  ringKeys,
  inspector,
  tools,
];

/** These parts run only if `--parts` names them. */
export const extraParts: readonly Part[] = [warmUp, scale, store, footprint];

export const parts: readonly Part[] = [...defaultParts, ...extraParts];
