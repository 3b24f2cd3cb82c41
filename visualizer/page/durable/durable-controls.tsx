/** Changes one durable actor. Each outcome and each question names the actor and its ensemble. */
import { type Signal, useSignal } from "@preact/signals";
import type { Json } from "#protocol/trace";
import { command } from "../state/connection.ts";
import type { KindName } from "./durable-state.ts";
import { hello } from "../state/model.ts";

export type ActorName = KindName & { readonly id: string };

const doneTexts = {
  send: "the event is stored, and a worker applies it",
  retry: "the job was handed to the workers again",
  skip: "skipped",
  delete: "deleted",
  acknowledge: "acknowledged",
};
type Verb = keyof typeof doneTexts;
type Args = Readonly<Record<string, Json>>;

export interface Operator {
  readonly name: string;
  readonly outcome: Signal<{ readonly phase: "running" | "done" | "failed"; readonly text: string } | null>;
  run(verb: Verb, args: Args): Promise<void>;
}

export function useOperator(target: ActorName): Operator {
  const outcome: Operator["outcome"] = useSignal(null);
  const name = `${target.kind} ${target.id} in ${target.ensemble}`;
  const run = async (verb: Verb, args: Args): Promise<void> => {
    if (outcome.peek()?.phase === "running") return;
    outcome.value = { phase: "running", text: `${name}: ${verb} …` };
    const { ok, code, message } = await command(`actors.${verb}`, { ...target, ...args });
    outcome.value = { phase: ok ? "done" : "failed", text: `${name}: ${ok ? doneTexts[verb] : `${code}: ${message}`}` };
  };
  return { name, outcome, run };
}

interface ActionProps {
  readonly operator: Operator;
  readonly verb: Verb;
  readonly label: string;
  readonly args?: Args;
  /** What is lost. An action that has it asks first. */
  readonly loss?: string;
}

const focus = (element: HTMLElement | null): void => element?.focus();

export function Action({ operator, verb, label, args = {}, loss }: ActionProps) {
  const isAsking = useSignal(false);
  if (!hello.value.commands.includes(`actors.${verb}`)) return null;
  const isBusy = operator.outcome.value?.phase === "running";
  const run = (): void => {
    isAsking.value = false;
    void operator.run(verb, args);
  };
  if (!isAsking.value)
    return (
      <button
        type="button"
        data-action={verb}
        aria-disabled={isBusy}
        onClick={loss === undefined ? run : () => (isAsking.value = true)}
      >
        {label}
      </button>
    );
  return (
    <div
      class="joint buttons"
      role="alertdialog"
      aria-label={label}
      onKeyDown={({ key }) => key === "Escape" && (isAsking.value = false)}
    >
      <p>{`This changes ${operator.name} for good. ${loss}`}</p>
      <button type="button" ref={focus} onClick={() => (isAsking.value = false)}>
        Cancel
      </button>
      <button type="button" class="problem" data-confirm disabled={isBusy} onClick={run}>
        {label}
      </button>
    </div>
  );
}

/** @param events those that the active states handle. A click on one fills the field. */
export function SendForm({ operator, events }: Readonly<{ operator: Operator; events: readonly string[] }>) {
  const typed = useSignal("");
  if (!hello.value.commands.includes("actors.send")) return null;
  return (
    <form
      class="buttons"
      onSubmit={(event) => {
        event.preventDefault();
        void operator.run("send", { typed: typed.value });
      }}
    >
      <input
        class="grow"
        aria-label="Event"
        placeholder='An event, or {"type": …}'
        required
        value={typed.value}
        onInput={(event) => (typed.value = event.currentTarget.value)}
      />
      <button type="submit" data-action="send" aria-disabled={operator.outcome.value?.phase === "running"}>
        Send
      </button>
      {events.length > 0 && (
        <p class="buttons accepted">
          It handles{" "}
          {events.map((type) => (
            <button key={type} type="button" onClick={() => (typed.value = type)}>
              {type}
            </button>
          ))}
        </p>
      )}
    </form>
  );
}
