/** The port through which steps and attempts become spans. api/wiring/actor-spans.ts implements it. */
import type { Job } from "./storage/actor-record.ts";

export interface SpanSubject {
  readonly operation: "step" | "attempt";
  /** The type of the event, or the name of the effect. */
  readonly name: string;
  readonly actor: string;
  /** The job that the span does. Without one, the span belongs to the caller's active span. */
  readonly cause?: Pick<Job, "kind" | "trace" | "attempts">;
  readonly effectId?: string;
}

export interface Tracer {
  isRecording(): boolean;
  /** Runs `work` in a new span, and passes it that span as a W3C `traceparent`. A rejection marks the span as failed. */
  run<T>(subject: SpanSubject, work: (trace: string) => Promise<T>): Promise<T>;
}
