/** Reports a client's requests as OpenTelemetry spans and metrics, if the application has `@opentelemetry/api` installed. */
import type { Histogram, MeterProvider } from "@opentelemetry/api";
import type { NodeName } from "#machines/protocol/identifiers";
import type { Observe, ObservedCall } from "#services/rpc/sending/observers";

export type Api = typeof import("@opentelemetry/api");

/** The name is in a variable, because a bundler would fail on a literal import of a package that is not installed. */
const packageName = "@opentelemetry/api";

let loaded: Api | undefined;

export async function loadOpenTelemetry(): Promise<Api | undefined> {
  // oxlint-disable-next-line layers/imports -- see packageName
  return (loaded = (await import(/* @vite-ignore */ packageName).catch(() => undefined)) as Api | undefined);
}

export function loadedOpenTelemetry(): Api | undefined {
  return loaded;
}

/** Many packages install the API. Until the application registers a provider, there is only a proxy without a tracer. */
export function hasTracerProvider({ trace, ProxyTracerProvider }: Api): boolean {
  const provider = trace.getTracerProvider();
  return !(provider instanceof ProxyTracerProvider) || provider.getDelegateTracer("quorate") !== undefined;
}

export async function findOpenTelemetry(cluster: string): Promise<Observe | undefined> {
  const api = await loadOpenTelemetry();
  if (api === undefined) return undefined;
  const [traced, timed] = [tracing(api, cluster), timing(api, cluster)];
  return (command) => {
    const span = traced(command);
    const timer = timed(command);
    if (span === undefined || timer === undefined) return span ?? timer;
    return {
      sent: (leader) => span.sent(leader),
      ended: (error) => {
        span.ended(error);
        timer.ended(error);
      },
    };
  };
}

function collectionOf(call: ObservedCall): string {
  if (!("bucket" in call)) return call.ensemble;
  return `ring:${typeof call.bucket === "string" ? call.bucket : call.bucket.atom}`;
}

/** The cluster is the database of the conventions, and an ensemble or a bucket is a collection in it. */
function attributesOf(cluster: string, call: ObservedCall): Record<string, string> {
  return {
    "db.system.name": "quorate",
    "db.namespace": cluster,
    "db.collection.name": collectionOf(call),
    "db.operation.name": call.op,
  };
}

/** Records durations in the histogram that OpenTelemetry's conventions define for database clients. */
function timing({ metrics, createNoopMeter }: Api, cluster: string): Observe {
  const options = { unit: "s", advice: { explicitBucketBoundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] } };
  let provider: MeterProvider | undefined;
  let durations: Histogram | undefined;
  return (command) => {
    // The application may register its provider later.
    if (provider !== metrics.getMeterProvider()) {
      provider = metrics.getMeterProvider();
      const meter = provider.getMeter("quorate");
      durations =
        meter === createNoopMeter() ? undefined : meter.createHistogram("db.client.operation.duration", options);
    }
    if (durations === undefined) return undefined;
    const beganMs = performance.now();
    return {
      sent: () => undefined,
      ended: (error) => {
        const attributes = attributesOf(cluster, command);
        if (error !== null) attributes["error.type"] = error.code;
        durations?.record((performance.now() - beganMs) / 1000, attributes);
      },
    };
  };
}

/** Creates a span for each call, as a child of the active span. Each request to a leader gets a child span, so a call that was retried has several. */
function tracing(api: Api, cluster: string): Observe {
  const { trace, context, SpanKind, SpanStatusCode } = api;
  const tracer = trace.getTracer("quorate");
  return (command) => {
    if (!hasTracerProvider(api)) return undefined;
    const attributes = attributesOf(cluster, command);
    const span = tracer.startSpan(`${command.op} ${collectionOf(command)}`, { kind: SpanKind.CLIENT, attributes });
    const inside = trace.setSpan(context.active(), span);
    let round = trace.getSpan(inside);
    const endRound = (): void => {
      if (round !== span) round?.end();
    };
    return {
      sent: (leader: NodeName) => {
        endRound();
        const role = "bucket" in command ? "quorate.coordinator" : "quorate.leader";
        round = tracer.startSpan("quorum round", { attributes: { [role]: leader } }, inside);
      },
      ended: (error) => {
        endRound();
        if (error !== null) {
          span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
          span.setAttribute("error.type", error.code);
        }
        span.end();
      },
    };
  };
}
