/** Reports a client's requests as OpenTelemetry spans and metrics, if the application has `@opentelemetry/api` installed. */
import type { Histogram, MeterProvider } from "@opentelemetry/api";
import type { NodeName } from "#protocol/identifiers";
import type { Observe, ObservedCall } from "#services/rpc/sending/observers";

export type Api = typeof import("@opentelemetry/api");

/** The name is in a variable, because a bundler would fail on a literal import of a package that is not installed. */
const packageName = "@opentelemetry/api";

let loaded: Api | undefined;

/** Returns undefined unless the package loads and works. A load that has gone wrong can also give an empty module. */
export async function loadOpenTelemetry(): Promise<Api | undefined> {
  try {
    // oxlint-disable-next-line layers/imports -- see packageName
    const api = (await import(/* @vite-ignore */ packageName)) as Api;
    // Only the errors of observers are ignored later, so the calls outside of them are tried here.
    api.trace.getTracer("quorate");
    hasTracerProvider(api);
    loaded = api;
  } catch {
    loaded = undefined;
  }
  return loaded;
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
  const traced = tracing(api, cluster);
  const timed = timing(api, cluster);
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

/** The SDK keeps 2,000 series of a metric, and a bucket takes one for each of its operations and error codes. */
const maxNamedBuckets = 64;
/** All clients that report to one provider share its series. */
const namedBuckets = new WeakMap<object, Set<string>>();

/** A program may have a bucket for each user, but the attributes of metrics and the names of spans need few values. */
function boundedCollectionOf(call: ObservedCall, provider: object): string {
  const collection = collectionOf(call);
  if (!("bucket" in call)) return collection;
  const named = namedBuckets.get(provider) ?? new Set();
  if (named.size < maxNamedBuckets) namedBuckets.set(provider, named.add(collection));
  return named.has(collection) ? collection : "ring:_OTHER";
}

/** The cluster is the database of the conventions, and an ensemble or a bucket is a collection in it. */
function attributesOf(cluster: string, call: ObservedCall, collection: string): Record<string, string> {
  return {
    "db.system.name": "quorate",
    "db.namespace": cluster,
    "db.collection.name": collection,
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
    const collection = boundedCollectionOf(command, provider);
    const beganMs = performance.now();
    return {
      sent: () => undefined,
      ended: (error) => {
        const attributes = attributesOf(cluster, command, collection);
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
    const attributes = attributesOf(cluster, command, collectionOf(command));
    const name = `${command.op} ${boundedCollectionOf(command, trace.getTracerProvider())}`;
    const span = tracer.startSpan(name, { kind: SpanKind.CLIENT, attributes });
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
