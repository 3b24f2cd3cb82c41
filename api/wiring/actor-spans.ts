/** Reports the steps and attempts of durable actors as OpenTelemetry spans, if the application records any. */
import type { SpanContext } from "@opentelemetry/api";
import { textOf } from "#actors/errors";
import type { Tracer } from "#actors/tracing";
import { redact } from "#common/secrets";
import { type Api, hasTracerProvider, loadedOpenTelemetry, loadOpenTelemetry } from "./open-telemetry.ts";

function spanContextOf(traceparent: string | undefined): SpanContext | undefined {
  const [, traceId, spanId, flags] = traceparent?.split("-") ?? [];
  if (traceId === undefined || spanId === undefined || flags === undefined) return undefined;
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
}

export function actorTracer(kind: string): Tracer {
  // The client has loaded the API already, unless it comes from another copy of this package.
  if (loadedOpenTelemetry() === undefined) void loadOpenTelemetry();
  return {
    isRecording: () => {
      const api = loadedOpenTelemetry();
      return api !== undefined && hasTracerProvider(api);
    },
    run: async ({ operation, name, actor, cause, effectId }, work) => {
      const { trace, context, ROOT_CONTEXT, SpanStatusCode } = loadedOpenTelemetry() as Api;
      const origin = spanContextOf(cause?.trace);
      // A timer begins a new trace, because it can fire months later.
      const continued =
        origin === undefined || cause?.kind === "timer" ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, origin);
      const parent = cause === undefined ? context.active() : continued;
      const attributes = {
        "quorate.actor.kind": kind,
        "quorate.actor.id": actor,
        ...(operation === "step"
          ? { "quorate.actor.event": name }
          : { "quorate.effect.name": name, "quorate.effect.id": effectId, "quorate.effect.attempt": cause?.attempts }),
      };
      const options = { attributes, links: origin === undefined ? [] : [{ context: origin }] };
      const span = trace
        .getTracer("quorate")
        .startSpan(`${operation} ${operation === "step" ? kind : name}`, options, parent);
      const { traceId, spanId, traceFlags } = span.spanContext();
      const traceparent = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, "0")}`;
      try {
        return await context.with(trace.setSpan(parent, span), () => work(traceparent));
      } catch (error) {
        span.setStatus({ code: SpanStatusCode.ERROR, message: redact(textOf(error)) });
        throw error;
      } finally {
        span.end();
      }
    },
  };
}
