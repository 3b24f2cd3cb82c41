/** Decides which event a typed payload makes, and to which click it belongs. */
import type { Json } from "#protocol/trace";
import { bigintMark } from "./plain-text.ts";
import { matchesDescriptor } from "./step-outcome.ts";

export type TypedEvent = { readonly type: string } & Readonly<Record<string, Json>>;

const textOrBigint = /"(?:[^"\\]|\\.)*"|-?\d+n/g;
const marked = (token: string): string => (token.startsWith('"') ? token : `"${bigintMark(token.slice(0, -1))}"`);

/**
 * The text is JSON, with bigints such as `5n`.
 * @param descriptor the chosen event. For a wildcard such as `mouse.*`, the payload names the type.
 * @returns the event, or why the text makes none.
 */
export function typedEvent(descriptor: string, text: string): TypedEvent | string {
  let payload: unknown;
  try {
    payload = JSON.parse(text.trim().replace(textOrBigint, marked) || "{}");
  } catch {
    payload = null;
  }
  if (typeof payload !== "object" || payload === null || Array.isArray(payload))
    return 'Write the payload as a JSON object, such as { "id": 1 }';
  const { type = descriptor } = payload as { readonly type?: unknown };
  if (typeof type !== "string" || !matchesDescriptor(descriptor, type))
    return `The payload has the type ${JSON.stringify(type)}, but the chosen event is ${descriptor}`;
  if (type.endsWith("*")) return `Name the event in the payload, such as { "type": "${type.slice(0, -1)}name" }`;
  return { ...(payload as TypedEvent), type };
}

/** The content of the payload field. */
export interface Draft {
  /** The event for which the field was opened, or an empty text. */
  readonly type: string;
  readonly text: string;
  /** Whether a person has written the text. A text that the page has filled in belongs only to `type`. */
  readonly isTyped?: true;
  /** Whether the text began as an event's last payload. Another event then shows it, and does not send it at once. */
  readonly wasFilled?: true;
}

export const noDraft: Draft = { type: "", text: "" };

/**
 * An event that lacks its payload can fail the actor, so a click sends only what a person has seen in the field.
 * @param last the payload that the machine has last taken for this event: empty if it needed none.
 * @returns the text to send, or the draft with which the field opens.
 */
export function afterClick(draft: Draft, type: string, last: string | undefined): string | Draft {
  if (draft.type === type) return draft.text;
  if (draft.isTyped && draft.text.trim() !== "") return draft.wasFilled ? { ...draft, type } : draft.text;
  if (type.endsWith("*")) return { type, text: JSON.stringify({ type: type.slice(0, -1) }) };
  if (last === undefined) return { type, text: "" };
  return last === "" ? "" : { type, text: last, wasFilled: true };
}
