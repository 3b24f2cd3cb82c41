/** Asks the inspector about the store. The store has no past, so these questions go on while the timeline is paused. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { Json } from "#protocol/trace";
import { current, type Known, unknown } from "../../history/known.ts";
import { command } from "../state/connection.ts";
import { lacks, phase } from "../state/model.ts";

interface ReplyOptions {
  /** Makes it ask only until it has an answer, and again when this text changes. */
  readonly version?: string | undefined;
  readonly pauseMs?: number;
  /** Lets the pause after a slow reply grow up to this length. */
  readonly maxPauseMs?: number;
  /** Returns the previous result until a changed question has its own. */
  readonly keepsStale?: true;
}

/** A pause that may grow is this many times as long as the last reply took. */
const restPerWork = 20;

/** Repeats a command while the component is shown. Null arguments ask nothing. */
export function useReply<T>(
  name: string,
  args: Readonly<Record<string, Json>> | null,
  { version, pauseMs = 1000, maxPauseMs = pauseMs, keepsStale }: ReplyOptions = {},
): Known<T> {
  const question = JSON.stringify([args, version]);
  const reply = useSignal<{ readonly question?: string; readonly known: Known<T> }>({ known: unknown("yet") });
  useEffect(() => {
    let isWanted = phase.value !== "connecting";
    const ask = async (): Promise<void> => {
      if (!isWanted || args === null) return;
      const askedAt = performance.now();
      const { ok, result, message } = await command(name, args);
      if (!isWanted) return;
      reply.value = { question, known: ok ? current(result as T) : { kind: "unknown", why: message, isFault: true } };
      const restMs = Math.min(maxPauseMs, restPerWork * (performance.now() - askedAt));
      if (!ok || version === undefined) setTimeout(() => void ask(), Math.max(pauseMs, restMs));
    };
    // The same question may come again, and must not find its old answer then.
    if (args === null && reply.peek().question !== undefined) reply.value = { known: unknown("yet") };
    void ask();
    return () => void (isWanted = false);
  }, [question, phase.value]);
  const { known } = reply.value;
  const isStale = reply.value.question !== question;
  if (isStale && (keepsStale !== true || known.kind === "unknown"))
    return unknown(lacks.value === "" ? "yet" : `without ${lacks.value}`);
  if (known.kind === "unknown" || (!isStale && lacks.value === "")) return known;
  return {
    kind: "old",
    value: known.value,
    why: lacks.value === "" ? "" : `This is not current without ${lacks.value}.`,
  };
}

/** Says why a value is old or unknown. */
export function Doubt({ about }: { readonly about: Known<unknown> }) {
  if (about.kind === "current" || about.why === "") return null;
  const isFault = about.kind === "unknown" && about.isFault;
  return (
    <p class={isFault ? "problem" : "empty"} role={isFault ? "alert" : undefined} data-known={about.kind}>
      {about.why}
    </p>
  );
}
