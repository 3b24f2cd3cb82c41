// @module-tag slow
// @module-tag isolated
/** What an application can see of its own client: traces, metrics, and the connection. */
import { readFileSync } from "node:fs";
import { context, metrics, trace } from "@opentelemetry/api";
import { InMemoryMetricExporter, MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-base";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findOpenTelemetry } from "#api/wiring/open-telemetry";
import type { QuorateClient } from "#services/types/public-types";
import { TestCluster } from "../../services/node/cluster.ts";
import { startRing } from "../../services/ring/ring-cluster.ts";

const exporter = new InMemorySpanExporter();
let cluster: TestCluster;
let client: QuorateClient;

beforeAll(async () => {
  trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }));
  cluster = new TestCluster(["n1", "n2", "n3"]);
  cluster.start();
  await cluster.serving();
  const observe = await findOpenTelemetry("test");
  client = cluster.client("app", { timeoutMs: 3000, ...(observe === undefined ? {} : { observe }) });
});
afterAll(() => {
  trace.disable();
  context.disable();
});

function done<T>(work: Promise<T>): Promise<T | Error> {
  return cluster.result(work.catch((error: Error) => error));
}

test("a put is a span with its quorum round; a refused one says why", async () => {
  await done(client.ensemble("demo").put("k", 1));
  const [round, put] = exporter.getFinishedSpans();
  expect(put).toMatchObject({
    name: "put demo",
    attributes: { "db.namespace": "test", "db.collection.name": "demo", "db.operation.name": "put" },
  });
  expect(round).toMatchObject({
    name: "quorum round",
    attributes: { "quorate.leader": (await cluster.serving()).name },
  });
  expect(round?.parentSpanContext?.spanId).toBe(put?.spanContext().spanId);
  exporter.reset();
  await done(client.ensemble("demo").create("k", 1));
  expect(exporter.getFinishedSpans().at(-1)?.attributes["error.type"]).toBe("PRECONDITION_FAILED");
});

test("a call of the ring is a span that names its bucket and its coordinator", async () => {
  const withRing = await startRing(["n1"]);
  const ring = withRing.client("app", { observe: (await findOpenTelemetry("test"))! }).ring("users");
  exporter.reset();
  await withRing.result(ring.put("k", 1));
  expect(exporter.getFinishedSpans()).toMatchObject([
    { name: "quorum round", attributes: { "quorate.coordinator": "n1" } },
    { name: "put ring:users", attributes: { "db.collection.name": "ring:users" } },
  ]);
});

test("a meter provider that comes later gets the time of each request", async () => {
  const reader = new PeriodicExportingMetricReader({ exporter: new InMemoryMetricExporter(1) });
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  await done(client.ensemble("demo").get("k"));
  const [metric] = (await reader.collect()).resourceMetrics.scopeMetrics[0]?.metrics ?? [];
  await reader.shutdown();
  metrics.disable();
  expect(metric).toMatchObject({
    descriptor: { name: "db.client.operation.duration" },
    dataPoints: [
      {
        attributes: { "db.namespace": "test", "db.collection.name": "demo", "db.operation.name": "get" },
        value: { count: 1 },
      },
    ],
  });
});

test("metrics count from the first look on", async () => {
  await client.metrics();
  await done(client.ensemble("demo").put("k", 2));
  await done(client.ensemble("demo").get("k"));
  const text = await client.metrics();
  for (const line of [
    "quorate_client_connected 1",
    "quorate_client_write_seconds_count 1",
    "quorate_client_read_seconds_count 1",
  ])
    expect(text).toContain(line);
  const page = readFileSync(new URL("../../../docs/reference/API.md", import.meta.url), "utf8");
  for (const [, name = ""] of text.matchAll(/^# TYPE (\w+)/gm)) expect(page).toContain(`| \`${name}\` |`);
});

test("an observer that throws does not touch the request", async () => {
  const fail = (): never => {
    throw new Error("the exporter is broken");
  };
  for (const [index, observe] of [fail, () => ({ sent: fail, ended: fail })].entries()) {
    const broken = cluster.client(`broken${index}`, { timeoutMs: 3000, observe });
    expect(await done(broken.ensemble("demo").put("k", index))).toMatchObject({ value: index });
  }
});

test("a listener hears of the connection now, and not after it has ended its watch", async () => {
  const received: boolean[] = [];
  const end = client.watchConnection(({ connected }) => received.push(connected));
  await cluster.clock.advance(10);
  end();
  expect(received).toEqual([true]);
});
