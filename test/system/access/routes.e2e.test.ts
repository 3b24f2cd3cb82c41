/** Three real servers with exactly what `quorate nats-config --servers` gives: they form a cluster, and let no stranger in. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { expect, it, onTestFinished } from "vitest";
import { runCli } from "#cli/program";
import { eventually, findNatsServer } from "#test/support/cluster";
import { freePort } from "#test/support/ports";

const fixture = (name: string): string => join(import.meta.dirname, "../../fixtures/tls", name);
const certificate = ["--tls-cert", fixture("server.pem"), "--tls-key", fixture("server.key")];
const caFile = fixture("ca.pem");

function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), "quorate-routes-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function natsConfig(...flags: string[]) {
  let [out, err] = ["", ""];
  const terminal = { out: (text: string) => void (out += text), err: (text: string) => void (err += text), env: {} };
  const code = await runCli(["nats-config", "--users", "nodes,ops", ...flags], "0", terminal, {} as never);
  return { code, out, err };
}

function startServer(config: string, ...flags: string[]) {
  const file = join(scratch(), "nats.conf");
  writeFileSync(file, config);
  const child: ChildProcessWithoutNullStreams = spawn(findNatsServer() ?? "nats-server", ["-c", file, ...flags]);
  const ended = once(child, "close");
  onTestFinished(async () => void (child.kill("SIGKILL"), await ended));
  let log = "";
  child.stderr.on("data", (chunk: Buffer) => (log += String(chunk)));
  const logs = (pattern: RegExp) =>
    eventually(`the server logs ${pattern}`, () => {
      if (child.exitCode !== null) throw new Error(log);
      return pattern.test(log);
    });
  return { ended, logs };
}

it.each([
  ["without TLS", [], undefined],
  ["with TLS", [...certificate, "--route-ca", caFile], { caFile }],
  [
    "with certificates of clients",
    [...certificate, "--tls-ca", caFile],
    { caFile, certFile: fixture("client.pem"), keyFile: fixture("client.key") },
  ],
])("%s, messages cross the routes, and a server with another password gets none", async (_, flags, tls) => {
  const ports = await Promise.all([0, 1, 2, 3].map(async () => [await freePort(), await freePort()] as const));
  const hosts = ports.map((pair) => `127.0.0.1:${pair.join(":")}`);
  const configsFor = async (servers: string[]): Promise<string[]> =>
    (await natsConfig("--servers", servers.join(), ...flags)).out.split(/^==> .* <==\n/m).slice(1);
  const configs = await configsFor(hosts.slice(0, 3));
  const servers = configs.map((config) => startServer(config));
  await Promise.all(servers.map((server) => server.logs(/Server is ready/)));
  const pass = /user: "nodes", password: "(.+?)"/.exec(configs[0])?.[1] ?? "";
  const heard = new Set<string>();
  const connections = await Promise.all(
    ports.slice(0, 3).map(async ([port]) => {
      const connection = await connect({ servers: `localhost:${port}`, user: "nodes", pass, ...(tls && { tls }) });
      onTestFinished(() => connection.close());
      connection.subscribe("quorate.demo.test", {
        callback: (__, message) => void heard.add(`${port} ${message.string()}`),
      });
      return connection;
    }),
  );
  await eventually("each server hears all three", () => {
    for (const [index, connection] of connections.entries()) connection.publish("quorate.demo.test", String(index));
    return heard.size === 9;
  });

  startServer((await configsFor(hosts))[3]);
  await Promise.all(servers.map((server) => server.logs(/rid:\d+ - authentication error/i)));
});

it("each configuration for three machines is valid, and all three as one file are not", async () => {
  const { out } = await natsConfig("--servers", "nats1,10.0.0.2:4000,[fd00::3]");
  const configs = out.split(/^==> .* <==\n/m).slice(1);
  // With -t, a server checks its file, and neither listens nor connects.
  const codes = await Promise.all([...configs, out].map(async (config) => (await startServer(config, "-t").ended)[0]));
  expect(codes).toEqual([0, 0, 0, 1]);
});

it("--out writes files that only the owner can read, and replaces none", async () => {
  const out = join(scratch(), "nats");
  const file = join(out, "nats-2.conf");
  expect(await natsConfig("--servers", "a,b", "--out", out)).toMatchObject({
    code: 0,
    out: expect.stringContaining(file),
  });
  const saved = readFileSync(file, "utf8");
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(await natsConfig("--servers", "a,b", "--out", out)).toMatchObject({
    code: 2,
    err: expect.stringContaining("exists"),
  });
  expect(readFileSync(file, "utf8")).toBe(saved);
});

it.each([
  [["--servers", "a,a"], "a:4222 twice"],
  [["--servers", "a:4222,a:4223"], "a:6222 twice"],
  [["--servers", "nats://a"], "HOST:PORT:ROUTE_PORT"],
  [["--servers", "a:70000"], "65535"],
  [["--servers", "a,b", "--route-ca", "ca.pem"], "--route-ca needs"],
  [["--servers", "a,b", "--existing", "users"], "cannot be used with"],
])("%j is refused", async (flags, says) => {
  expect(await natsConfig(...flags)).toEqual({ code: 2, out: "", err: expect.stringContaining(says) });
});
