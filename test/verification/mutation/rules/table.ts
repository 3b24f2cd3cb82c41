/** The breaks of all numbered rules. */
import { actors } from "./actors.ts";
import type { Break } from "./break.ts";
import { locks } from "./locks.ts";
import { protocol } from "./protocol.ts";
import { watches } from "./watches.ts";

export const breaks: readonly Break[] = [...protocol, ...locks, ...watches, ...actors];
