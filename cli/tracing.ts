/** Traces of a client's requests, if the application has OpenTelemetry. Without it nothing is watched. */
import type { NodeName } from "#machines/protocol/identifiers";
import type { Observe } from "#services/client/observers";

type Api = typeof import("@opentelemetry/api");

/** In a variable: bundlers would insist that it is there. */
const packageName = "@opentelemetry/api";

export async function findTracing(cluster: string): Promise<Observe | undefined> {
  // oxlint-disable-next-line rooms/imports -- see packageName
  const api = (await import(/* @vite-ignore */ packageName).catch(() => undefined)) as Api | undefined;
  return api === undefined ? undefined : tracing(api, cluster);
}

/**
 * A span for each request, below the one that is active. Inside is one for the round from the client through the leader and its quorum; a request that
 * was refused has several.
 */
function tracing({ trace, context, ProxyTracerProvider, SpanKind, SpanStatusCode }: Api, cluster: string): Observe {
  const tracer = trace.getTracer("quorate");
  // Many packages install the API. Until the application registers a provider, there is only a proxy without a tracer.
  const hasProvider = (): boolean => {
    const provider = trace.getTracerProvider();
    return !(provider instanceof ProxyTracerProvider) || provider.getDelegateTracer("quorate") !== undefined;
  };
  return ({ op, ensemble }) => {
    if (!hasProvider()) return undefined;
    const attributes = {
      "db.system.name": "quorate",
      "db.namespace": `${cluster}/${ensemble}`,
      "db.operation.name": op,
    };
    const span = tracer.startSpan(`${op} ${ensemble}`, { kind: SpanKind.CLIENT, attributes });
    const inside = trace.setSpan(context.active(), span);
    let round = trace.getSpan(inside);
    const endRound = (): void => {
      if (round !== span) round?.end();
    };
    return {
      sent: (leader: NodeName) => {
        endRound();
        round = tracer.startSpan("quorum round", { attributes: { "quorate.leader": leader } }, inside);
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
