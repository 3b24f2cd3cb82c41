/** The output of `quorate up`: one line for each event, as text or as JSON. */
import { type Terminal, toJson } from "../terminal/output.ts";
import type { ClusterFile, UpNode } from "../input/up-file.ts";

export interface UpReporter {
  /** Reports a slow step on stderr, so that stdout has only results. */
  readonly progress: (text: string) => void;
  readonly nats: (url: string | null, pid: number | undefined, how: string) => void;
  readonly nodeReady: (node: UpNode) => void;
  /** @param command starts it again by hand. @param restarts whether `up` starts it again itself. */
  readonly nodeEnded: (node: UpNode, how: string, command: string, restarts: boolean) => void;
  /** Reports a node that the page has killed, and that the page starts again. */
  readonly nodeKilled: (node: UpNode, how: string, command: string) => void;
  readonly natsEnded: (how: string) => void;
  readonly inspector: (url: string) => void;
  readonly waiting: (names: readonly string[]) => void;
  readonly ready: (plan: ClusterFile, ensemble: string, nats: string | null, nodes: readonly UpNode[]) => void;
  readonly stopping: () => void;
}

export function upReporter(terminal: Terminal, json: boolean): UpReporter {
  return json ? jsonReporter(terminal) : plainReporter(terminal);
}

function plainReporter({ out, err }: Terminal): UpReporter {
  const line = (label: string, ...words: readonly string[]): void => out(`${label.padEnd(9)} ${words.join("  ")}\n`);
  return {
    progress: (text) => err(`${text}\n`),
    nats: (url, pid, how) => line("nats", url ?? "none", ...(pid === undefined ? [] : [`pid ${pid}`]), how),
    nodeReady: ({ name, pid, dataDir }) => line(name, "ready", `pid ${pid}`, dataDir),
    nodeEnded: ({ name }, how, command, restarts) =>
      err(`${name} ended (${how}); ${restarts ? "it is started again" : `start it again with: ${command}`}\n`),
    nodeKilled: ({ name }, how) => err(`${name} ended (${how}); "Heal everything" on the page brings it back\n`),
    natsEnded: (how) =>
      err(`nats-server ended (${how}), and is not restarted; stop and start "quorate up", which keeps the data\n`),
    inspector: (url) => line("inspector", url),
    waiting: (names) => err(`still waiting for ${names.length === 0 ? "the ensemble to serve" : names.join(", ")}\n`),
    ready: ({ cluster }, ensemble) => {
      line("cluster", cluster, `ensemble ${ensemble}`, "Ctrl-C stops it");
      out("ready\n");
    },
    stopping: () => err("stopping\n"),
  };
}

function jsonReporter({ out }: Terminal): UpReporter {
  const event = (name: string, fields: object): void => out(`${toJson({ event: name, ...fields })}\n`);
  return {
    progress: (message) => event("progress", { message }),
    nats: (url, pid, how) => event("nats", { url, pid, how }),
    nodeReady: ({ name, pid, dataDir }) => event("node", { name, pid, dataDir, state: "ready" }),
    nodeEnded: ({ name, pid }, how, command, restarts) =>
      event("node", { name, pid, state: "ended", how, command, restarts }),
    nodeKilled: ({ name, pid }, how, command) =>
      event("node", { name, pid, state: "ended", how, command, restarts: false }),
    natsEnded: (how) => event("nats-ended", { how }),
    inspector: (url) => event("inspector", { url }),
    waiting: (names) => event("waiting", { nodes: names }),
    ready: ({ cluster }, ensemble, nats, nodes) => event("ready", { cluster, ensemble, nats, nodes }),
    stopping: () => event("stopping", {}),
  };
}
