/** Keeps the causes and the stack of a failing job's error, within limits that leave the record room for its jobs. */
import { redact } from "#common/secrets";
import { textOf } from "../errors.ts";
import type { ActorRecord, Failure, Job } from "./actor-record.ts";

const maxCauses = 5;
const maxCauseLength = 300;
const maxStackLength = 2000;
const maxDiagnosedJobs = 10;

/** Reads a field of a thrown value, whose getters may throw too. */
export function fieldOf(thrown: unknown, name: string): unknown {
  try {
    return Reflect.get(Object(thrown) as object, name);
  } catch {
    return undefined;
  }
}

const cut = (text: string, length: number): string => redact(text).slice(0, length).toWellFormed();

/** Follows `cause`, and the `errors` of an AggregateError, as `fetch` has them for a host with several addresses. */
function causesOf(error: unknown): string[] {
  const chain = new Set([error]);
  for (const one of chain) {
    const errors = fieldOf(one, "errors");
    for (const cause of [fieldOf(one, "cause"), ...(Array.isArray(errors) ? (errors as unknown[]) : [])])
      if (cause !== undefined && cause !== null && chain.size <= maxCauses) chain.add(cause);
  }
  return [...chain].slice(1).map((cause) => {
    const code = fieldOf(cause, "code");
    const text = textOf(fieldOf(cause, "message") ?? cause);
    return cut(typeof code === "string" && !text.includes(code) ? `${code}: ${text}` : text, maxCauseLength);
  });
}

/** Returns the frames of the user's error, which for a failed step is the cause. */
export function framesOf(error: unknown): string {
  const stack = fieldOf(fieldOf(error, "code") === "STEP_FAILED" ? fieldOf(error, "cause") : error, "stack");
  return typeof stack === "string" ? (stack.match(/(?<=^ {1,8})at .*/gm) ?? []).join("\n") : "";
}

export function isDiagnosed({ failure }: Job): boolean {
  return failure?.causes !== undefined || failure?.stack !== undefined;
}

/** Adds the causes and the frames of `error` to the failure of a job. */
export function diagnose({ jobs }: ActorRecord, { failure }: Job, error: unknown, frames = ""): void {
  if (failure === undefined || jobs.filter(isDiagnosed).length >= maxDiagnosedJobs) return;
  const causes = causesOf(error);
  if (causes.length > 0) failure.causes = causes;
  if (frames !== "") failure.stack = cut(frames, maxStackLength);
}

export function forgetDiagnoses({ jobs }: ActorRecord): void {
  for (const { failure } of jobs) {
    delete failure?.causes;
    delete failure?.stack;
  }
}

/** Returns the lines that people read below a failure's message. */
export function diagnosisLines({ causes = [], stack }: Pick<Failure, "causes" | "stack">): string[] {
  return [...causes.map((cause) => `caused by: ${cause}`), ...(stack?.split("\n") ?? [])];
}
