/** Repeats a command of the inspector while a component is shown, and the page is live. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { command } from "./connection.ts";
import { hello, isLive, phase } from "./model.ts";

export type Polled<T> =
  /** A recording, the past, and an inspector without a client cannot ask the cluster. */
  | { readonly kind: "unavailable" }
  | { readonly kind: "waiting" }
  | { readonly kind: "failed"; readonly message: string }
  | { readonly kind: "answered"; readonly result: T };

export function usePolled<T>(name: string, pauseMs = 1000): Polled<T> {
  const answer = useSignal<Polled<T> | null>(null);
  const isAvailable = isLive.value && hello.value.commands.includes(name);
  const isOpen = phase.value === "open";
  useEffect(() => {
    let isWanted = isAvailable && isOpen;
    const ask = async (): Promise<void> => {
      if (!isWanted) return;
      const { ok, result, message } = await command(name, {});
      if (!isWanted) return;
      answer.value = ok ? { kind: "answered", result: result as T } : { kind: "failed", message };
      setTimeout(() => void ask(), pauseMs);
    };
    answer.value = null;
    void ask();
    return () => void (isWanted = false);
  }, [name, isAvailable, isOpen]);
  return answer.value ?? { kind: isAvailable ? "waiting" : "unavailable" };
}
