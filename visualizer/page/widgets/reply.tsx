/** Asks the inspector about the store. The store has no past, so these questions go on while the timeline is paused. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { Json } from "#protocol/trace";
import { command } from "../state/connection.ts";
import { phase } from "../state/model.ts";

export interface Reply<T> {
  readonly result?: T | undefined;
  readonly problem?: string;
  /** The result is that of the previous question. */
  readonly isStale?: true;
}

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
): Reply<T> {
  const question = JSON.stringify([args, version]);
  const reply = useSignal<Reply<T> & { readonly question?: string }>({});
  useEffect(() => {
    let isWanted = phase.value !== "connecting";
    const ask = async (): Promise<void> => {
      if (!isWanted || args === null) return;
      const askedAt = performance.now();
      const { ok, result, message } = await command(name, args);
      if (!isWanted) return;
      reply.value = ok ? { question, result: result as T } : { question, problem: message };
      const restMs = Math.min(maxPauseMs, restPerWork * (performance.now() - askedAt));
      if (!ok || version === undefined) setTimeout(() => void ask(), Math.max(pauseMs, restMs));
    };
    void ask();
    return () => void (isWanted = false);
  }, [question, phase.value]);
  if (reply.value.question === question) return reply.value;
  return keepsStale ? { result: reply.value.result, isStale: true } : {};
}

export function Problem({ reply: { problem } }: { readonly reply: Reply<unknown> }) {
  return problem === undefined ? null : (
    <p class="problem" role="alert">
      {problem}
    </p>
  );
}
