/** The row of docs/reference/LIMITS.md on OpenTelemetry. */
/* oxlint-disable vitest/no-standalone-expect -- `limit` defines a test. */
import { metrics } from "@opentelemetry/api";
import { InMemoryMetricExporter, MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import { expect, onTestFinished } from "vitest";
import { useTestCluster } from "#test/support/test-cluster";
import { limit } from "./rows.ts";

const cluster = useTestCluster("demo");

limit("buckets that a process names", async (probe) => {
  const reader = new PeriodicExportingMetricReader({ exporter: new InMemoryMetricExporter(1) });
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  onTestFinished(() => {
    metrics.disable();
    return reader.shutdown();
  });
  const buckets = Array.from({ length: probe.figure() }, (_, n) => `b${n}`);
  const first = await cluster().connect();
  await probe.at(Promise.all(buckets.map((bucket) => first.ring(bucket).get("k"))));
  const second = await cluster().connect();
  for (const bucket of ["late", { atom: "later" }, "b0"]) await second.ring(bucket).get("k");
  await second.ensemble("demo").get("k");
  const points = (await reader.collect()).resourceMetrics.scopeMetrics[0]?.metrics[0]?.dataPoints ?? [];
  const series = Object.fromEntries(points.map(({ attributes, value }) => [attributes["db.collection.name"], value]));
  expect(Object.keys(series).filter((name) => name.startsWith("ring:"))).toHaveLength(buckets.length + 1);
  expect(series).toMatchObject({ "ring:b0": { count: 2 }, "ring:_OTHER": { count: 2 }, demo: { count: 1 } });
});
