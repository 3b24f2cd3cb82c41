/** Three nats-servers that form a cluster. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Links } from "./links.ts";
import { Member, startProcess } from "./member.ts";
import { findProgram, freePorts } from "./system.ts";

export interface Servers {
  readonly members: readonly Member[];
  /** The address of each member for clients. */
  readonly servers: readonly string[];
}

/**
 * @param links carries the routes, if it is given.
 * @param configOf returns further configuration for the server of this name.
 */
export async function startServers(
  dir: string,
  links: Links | undefined,
  configOf: (name: string) => string = () => "",
): Promise<Servers> {
  const bin = (await findProgram("nats-server", "NATS_SERVER_BIN")) ?? "nats-server";
  const ports = await freePorts(6);
  const routePorts = await Promise.all(ports.slice(3).map(async (port) => (await links?.proxy(port)) ?? port));
  const routes = routePorts.map((port) => `"nats-route://127.0.0.1:${port}"`).join(", ");
  const members: Member[] = [];
  for (const [n, routePort] of routePorts.entries()) {
    const file = join(dir, `j${n}.conf`);
    // Without this, the servers would tell each other and their clients of the addresses behind the proxies.
    const advertised = links === undefined ? "" : `, advertise: "127.0.0.1:${routePort}", no_advertise: true`;
    const config = [
      `server_name: j${n}`,
      `listen: "127.0.0.1:${ports[n]}"`,
      configOf(`j${n}`),
      `cluster { name: bench, listen: "127.0.0.1:${ports[n + 3]}", routes: [${routes}]${advertised} }`,
    ];
    await writeFile(file, `${config.join("\n")}\n`);
    members.push(new Member(`j${n}`, () => startProcess(bin, ["-c", file, "-l", "/dev/null"])));
  }
  return { members, servers: ports.slice(0, 3).map((port) => `127.0.0.1:${port}`) };
}
