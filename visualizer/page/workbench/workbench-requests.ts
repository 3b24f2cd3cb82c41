/** Sends the user's clicks to the simulation, and keeps the result of the last one. */
import { computed, signal } from "@preact/signals";
import { type InputOption, workbenchCommand, type WorkbenchRequest } from "../../workbench/page-protocol.ts";
import { command } from "../state/connection.ts";
import { pointAtTransitions } from "./source-links.tsx";
import { workbench } from "./workbench.ts";

const reply = signal({ isError: false, text: "", loads: 0 });

/** The result of the last request, until the file is loaded again. */
export const feedback = computed(() => (reply.value.loads === workbench.value?.loads ? reply.value : undefined));

/** What the user has chosen in each row of "Next step": a proposal by its label, or a payload of their own. */
export const drafts = signal<Readonly<Record<string, { readonly label: string; readonly typed: string }>>>({});

/** All payloads of one event, and all results of one actor, share a row. */
export const rowOf = ({ kind, name }: InputOption): string => `${kind} ${name}`;

/** The ids of the transitions that start in an active state. */
export const enabled = computed(() => new Set(workbench.value?.enabled));

export async function request(wanted: WorkbenchRequest): Promise<void> {
  const { ok, result, message } = await command(workbenchCommand, { request: wanted });
  const text = ok ? (result as string) : `${message.charAt(0).toUpperCase()}${message.slice(1)}`;
  reply.value = { isError: !ok, text, loads: workbench.peek()?.loads ?? 0 };
}

/** Returns the click handler of a shape that shows these transitions; undefined outside the workbench. */
export function takeOnClick(ids: readonly string[]): ((event: Event) => void) | undefined {
  if (workbench.peek() === null || ids.length === 0) return undefined;
  return (event) => {
    event.stopPropagation();
    pointAtTransitions(ids);
    const own = workbench.peek()?.inputs.filter(({ transitions }) => transitions.some((id) => ids.includes(id)));
    const json = own?.map((one) => drafts.peek()[rowOf(one)]?.typed).find(Boolean) ?? "";
    void request({ type: "transition", ids, json });
  };
}
