/** The HTTP endpoints of a node or a gateway for Kubernetes and Prometheus: `/live`, `/ready` and `/metrics`. */
import type { ServerResponse } from "node:http";
import { QuorateError } from "#common/errors";
import type { Address } from "../input/parse.ts";

/** A node or a gateway. */
export interface Monitored {
  status(): { readonly problems: readonly string[] } | Promise<{ readonly problems: readonly string[] }>;
  metrics(): Promise<string>;
}

export interface Health {
  started(node: Monitored): void;
  /** Marks the node as not ready, because it was told to stop. */
  stops(): void;
  close(): void;
}

interface Page {
  readonly status: number;
  readonly text: string;
}

/**
 * Answers before the node has started, too, so that nobody restarts a node that waits for NATS.
 * @param gauges are 0 while nothing runs. After a failed scrape, no alert could see that the process is not ready.
 * @throws QuorateError CONFIG when the port is taken, or not allowed.
 */
export async function serveHealth(
  name: string,
  { host, port }: Address,
  gauges = ["quorate_ready", "quorate_connected"],
): Promise<Health> {
  const notServing = gauges.map((gauge) => `# TYPE ${gauge} gauge\n${gauge} 0\n`).join("");
  let node: Monitored | undefined;
  let waiting = `${name} starts, or waits for its NATS server`;
  const pages: Readonly<Record<string, () => Page | Promise<Page>>> = {
    // `/live` always succeeds, because a failed process exits by itself, and a hung one does not respond.
    "/live": () => ({ status: 200, text: "live\n" }),
    "/ready": async () => {
      const problems = node === undefined ? [waiting] : (await node.status()).problems;
      return problems.length === 0
        ? { status: 200, text: "ready\n" }
        : { status: 503, text: `not ready\n${problems.map((problem) => `${problem}\n`).join("")}` };
    },
    "/metrics": async () => ({ status: 200, text: node === undefined ? notServing : await node.metrics() }),
  };
  // An import would read every export of the module, and on Node.js 24 that loads undici and http2.
  const { createServer } = process.getBuiltinModule("node:http");
  const server = createServer((request, response) => {
    const path = (request.url ?? "").split("?", 1)[0] ?? "";
    const page = Object.hasOwn(pages, path) ? pages[path] : undefined;
    if (request.method !== "GET" && request.method !== "HEAD")
      return send(response, { status: 405, text: "only GET\n" });
    if (page === undefined) return send(response, { status: 404, text: `${Object.keys(pages).join("\n")}\n` });
    return void Promise.resolve()
      .then(page)
      .then(
        (found) => send(response, found),
        (error: unknown) => send(response, { status: 500, text: `${String(error)}\n` }),
      );
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", ({ message }) => reject(new QuorateError("CONFIG", `--metrics: ${message}`)));
    // Without a host, Node.js listens on IPv6 and IPv4, or only on IPv4 where the system has no IPv6.
    server.listen(port, host === "::" ? undefined : host, resolve);
  });
  return {
    started: (one) => void (node = one),
    stops: () => void ([node, waiting] = [undefined, `${name} stops`]),
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

function send(response: ServerResponse, { status, text }: Page): void {
  response.writeHead(status, { "content-type": "text/plain; version=0.0.4; charset=utf-8" }).end(text);
}
