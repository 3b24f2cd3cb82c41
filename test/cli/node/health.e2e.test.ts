/** `quorate node --metrics`: what it answers, with a real node. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { constants, networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { serveHealth } from "#cli/node/health";
import { address } from "#cli/input/parse";
import { connect, startNode } from "#api/quorate";
import { eventually, putSurely } from "#test/support/cluster";
import { freePort } from "#test/support/ports";
import { startTestNats } from "#test/support/nats-server";

/** Returns the metrics that docs/operations/MONITORING.md names. */
function documented(): string[] {
  const page = readFileSync(new URL("../../../docs/operations/MONITORING.md", import.meta.url), "utf8");
  return page.match(/(?<=`)quorate_\w+/g) ?? expect.unreachable("the page names no metric");
}

it("answers /live, /ready and /metrics", async () => {
  const nats = await startTestNats();
  const dataDir = mkdtempSync(join(tmpdir(), "quorate-health-"));
  const port = await freePort();
  const health = await serveHealth("n1", { host: "127.0.0.1", port });
  const ask = async (path: string, method = "GET"): Promise<[number, string]> => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
    return [response.status, await response.text()];
  };
  const valueOf = async (metric: string): Promise<number> => {
    const [, text] = await ask("/metrics");
    return Number(
      text
        .split("\n")
        .find((line) => line.startsWith(`${metric} `))
        ?.split(" ")[1],
    );
  };
  try {
    expect(await ask("/live")).toEqual([200, "live\n"]);
    expect((await ask("/ready"))[0]).toBe(503);
    expect([(await ask("/metrics"))[0], await valueOf("quorate_ready")]).toEqual([200, 0]);
    const ensembles = { demo: { members: ["n1"] } };
    const node = await startNode({ name: "n1", cluster: "health", servers: nats.url, dataDir, ensembles });
    health.started(node);
    await eventually("it is ready", async () => (await ask("/ready"))[0] === 200);
    expect(await valueOf("quorate_write_seconds_count")).toBe(0);
    expect(await valueOf('quorate_errors_total{code="CORRUPT"}')).toBe(0);

    const shown = [...(await ask("/metrics"))[1].matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name);
    expect(shown).toEqual(expect.arrayContaining(documented()));
    const inDashboard = readFileSync(new URL("../../../deploy/grafana.json", import.meta.url), "utf8");
    const drawn = inDashboard.match(/quorate_\w+/g)?.map((name) => name.replace(/_(bucket|count)$/, ""));
    expect(new Set(drawn)).toEqual(new Set(shown));

    const client = await connect({ cluster: "health", servers: nats.url });
    await putSurely(client.ensemble("demo"), "a", 1);
    await client.ensemble("demo").get("a");
    await client.close();
    expect(await valueOf("quorate_write_seconds_count")).toBeGreaterThan(0);
    expect(await valueOf("quorate_read_seconds_count")).toBeGreaterThan(0);
    expect(await valueOf("quorate_disk_write_seconds_count")).toBeGreaterThan(0);
    // The node leads "demo" and "root".
    expect(await valueOf("quorate_ensembles_leading")).toBe(2);
    expect(await valueOf("quorate_sent_bytes_total")).toBeGreaterThan(0);

    await nats.kill();
    await eventually("it is not ready", async () => (await ask("/ready"))[0] === 503);
    expect((await ask("/ready"))[1]).toContain("no connection to NATS");
    expect((await ask("/live"))[0]).toBe(200);
    await nats.restart();
    await eventually("it is ready again", async () => (await ask("/ready"))[0] === 200);
    expect(await valueOf("quorate_connection_losses_total")).toBe(1);

    expect((await ask("/", "POST"))[0]).toBe(405);
    expect((await ask("/constructor"))[0]).toBe(404);
    await expect(serveHealth("n1", { host: "127.0.0.1", port })).rejects.toMatchObject({ code: "CONFIG" });
    health.stops();
    expect(await ask("/ready")).toEqual([503, "not ready\nn1 stops\n"]);
    await node.stop();
  } finally {
    health.close();
    await nats.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
});

it.each(["with", "without"])("answers at the image's address on a host %s IPv6", async (kind) => {
  const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some((one) => one.address === "::1"));
  // A kernel without IPv6 refuses the socket in this way.
  if (kind === "without")
    vi.spyOn(Reflect.get(process, "binding")("tcp_wrap").TCP.prototype, "bind6").mockReturnValue(
      -constants.errno.EAFNOSUPPORT,
    );
  const image = readFileSync(new URL("../../../deploy/Dockerfile", import.meta.url), "utf8");
  const port = await freePort();
  const health = await serveHealth("n1", { ...address(/QUORATE_METRICS=(\S+)/.exec(image)![1]!), port });
  onTestFinished(() => health.close());
  for (const host of kind === "with" && hasIpv6 ? ["127.0.0.1", "[::1]"] : ["127.0.0.1"])
    expect((await fetch(`http://${host}:${port}/live`)).status).toBe(200);
});
