/** Real nats-servers whose routes pass through relays, so that a test can cut them. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { expect, vi } from "vitest";
import { listen, type Listener, relay } from "./gate.ts";
import { startTestNats, type TestNats } from "./nats-server.ts";
import { freePort } from "./ports.ts";

export interface RoutedNats {
  readonly urls: readonly string[];
  /** Closes the routes of a server, or its route to `other`. Resolves when no message passes them. */
  cut(server: number, other?: number): Promise<void>;
  /** Resolves when messages pass between all servers. */
  mend(): Promise<void>;
  close(): Promise<void>;
}

interface Route {
  readonly ends: readonly [number, number];
  readonly relay: Listener;
}

export async function startRoutedNats(count: number): Promise<RoutedNats> {
  const directory = await mkdtemp(join(tmpdir(), "quorate-nats-routes-"));
  // Servers tell each other where to connect, which would lead around the relays.
  const nowhere = await listen((socket) => socket.destroy());
  const routes: Route[] = [];
  const down = new Set<Route>();
  const ports: number[] = [];
  const servers: TestNats[] = [];
  for (let at = 0; at < count; at += 1) {
    const urls: string[] = [];
    for (const [other, port] of ports.entries()) {
      const route: Route = {
        ends: [at, other],
        relay: await listen((socket) => (down.has(route) ? socket.destroy() : relay(socket, port))),
      };
      routes.push(route);
      urls.push(`"${route.relay.url}"`);
    }
    ports.push(await freePort());
    const addresses = `listen: "127.0.0.1:${ports[at]}", advertise: "127.0.0.1:${nowhere.port}"`;
    const file = join(directory, `${at}.conf`);
    await writeFile(file, `cluster { name: test, ${addresses}, routes: [${urls.join(", ")}] }\n`);
    servers.push(await startTestNats({ args: ["-c", file] }));
  }
  const urls = servers.map(({ url }) => url);
  const observers = await Promise.all(urls.map((url) => connect({ servers: url })));
  for (const [at, one] of observers.entries())
    one.subscribe(`routed.${at}`, { callback: (_, message) => void message.respond() });
  const stateOf = async (from: number, to: number): Promise<string> => {
    const error = await observers[from]?.request(`routed.${to}`).then(() => undefined, String);
    return error === undefined ? "up" : error.includes("no responders") ? "down" : error;
  };
  const settled = (): Promise<void> =>
    vi.waitFor(
      async () => {
        for (const route of routes) {
          const [one, other] = route.ends;
          const wanted = down.has(route) ? "down" : "up";
          expect([await stateOf(one, other), await stateOf(other, one)]).toEqual([wanted, wanted]);
        }
      },
      { timeout: 600_000, interval: 20 },
    );
  await settled();
  return {
    urls,
    cut: (server, other = server) => {
      for (const route of routes.filter(({ ends }) => ends.includes(server) && ends.includes(other))) {
        down.add(route);
        for (const socket of route.relay.sockets) socket.destroy();
      }
      return settled();
    },
    mend: () => {
      down.clear();
      return settled();
    },
    close: async () => {
      await Promise.all(observers.map((one) => one.close()));
      await Promise.all(servers.map((server) => server.stop()));
      await Promise.all([nowhere, ...routes.map((route) => route.relay)].map((one) => one.close()));
      await rm(directory, { recursive: true, force: true });
    },
  };
}
