/** Sends the user's clicks to the simulation, and keeps the result of the last one. */
import { computed, signal } from "@preact/signals";
import { workbenchCommand, type WorkbenchRequest } from "../../workbench/page-protocol.ts";
import { command } from "../state/connection.ts";
import { pointAtTransitions } from "./source-links.tsx";
import { workbench } from "./workbench.ts";

const reply = signal({ isError: false, text: "", loads: 0 });

/** The result of the last request, until the file is loaded again. */
export const feedback = computed(() => (reply.value.loads === workbench.value?.loads ? reply.value : undefined));

export const payload = signal("");

/** The ids of the transitions that start in an active state. */
export const enabled = computed(() => new Set(workbench.value?.enabled));

/** @returns whether the request succeeded. */
export async function request(wanted: WorkbenchRequest): Promise<boolean> {
  const { ok, result, message } = await command(workbenchCommand, { request: wanted });
  const text = ok ? (result as string) : `${message.charAt(0).toUpperCase()}${message.slice(1)}`;
  reply.value = { isError: !ok, text, loads: workbench.peek()?.loads ?? 0 };
  return ok;
}

/** A typed payload is used once. It comes back if its request is refused. */
export async function requestWithPayload(wanted: (json: string) => WorkbenchRequest): Promise<void> {
  const json = payload.peek();
  payload.value = "";
  if (!(await request(wanted(json))) && payload.peek() === "") payload.value = json;
}

/** Returns the click handler of a shape that shows these transitions; undefined outside the workbench. */
export function takeOnClick(ids: readonly string[]): ((event: Event) => void) | undefined {
  if (workbench.peek() === null || ids.length === 0) return undefined;
  return (event) => {
    event.stopPropagation();
    pointAtTransitions(ids);
    void requestWithPayload((json) => ({ type: "transition", ids, json }));
  };
}
