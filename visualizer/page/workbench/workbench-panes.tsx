/** The panes beside the chart of a source file: the possible inputs, the guards, the context, and the path. */
import { useSignal } from "@preact/signals";
import { grouped } from "../../chart/boxes.ts";
import type { GuardAnswer, InputOption, WorkbenchView } from "../../workbench/page-protocol.ts";
import { ContextPane } from "../application/context-pane.tsx";
import { ChartPane } from "../chart/chart-pane.tsx";
import { drafts, feedback, request, rowOf } from "./workbench-requests.ts";
import { SideHandle } from "../widgets/side-handle.tsx";
import { Breakable, keepInSight } from "../widgets/widgets.tsx";

interface Props {
  readonly view: WorkbenchView;
}

const waitingText = "Your step follows when the search has found its payload. Type your own to go on at once.";
const answers: readonly GuardAnswer[] = ["auto", "true", "false"];
/** The word before the name of each kind of input, and that for what it carries. */
const words: Readonly<Record<InputOption["kind"], readonly [string, string]>> = {
  event: ["", "payload"],
  resolve: ["Resolve ", "output"],
  reject: ["Reject ", "error"],
  snapshot: ["Snapshot of ", "snapshot"],
  timer: ["Wait ", ""],
};

const onEnter = (act: () => void) => (event: KeyboardEvent) => event.key === "Enter" && !event.isComposing && act();

export function WorkbenchPanes({ view }: Props) {
  return (
    <>
      {view.loadError !== "" && (
        <p class="notice failure load-error" role="alert" data-load-error>
          {view.loadError}
        </p>
      )}
      {view.violations?.map((text, at) => (
        <p key={text} class="notice failure" role="alert" data-invariant>
          {text}{" "}
          {at === 0 && view.canPlayFault === true && (
            <button type="button" onClick={() => void request({ type: "fault" })}>
              Replace the path by its steps
            </button>
          )}
        </p>
      ))}
      <main class="panes view-application view-workbench">
        <ChartPane />
        <div class="side">
          <InputsPane view={view} />
          <ContextPane />
        </div>
        <PathPane view={view} />
        <SideHandle />
      </main>
    </>
  );
}

function InputsPane({ view }: Props) {
  const { inputs, guards, isDone, steps, blocked, notice, loadError, isSearching, hasWaitingStep } = view;
  const { isError, text } = feedback.value ?? {};
  const idle = loadError === "" ? "Looking for payloads …" : "Correct the file and save it.";
  const empty = isDone
    ? "The machine has reached its final state."
    : steps.length > 0
      ? "The active states accept no event."
      : idle;
  return (
    <section class="pane inputs" aria-label="Next step">
      <h2>
        Next step{" "}
        <span class="count" data-searching={isSearching === true}>
          {isSearching === true ? "The search still runs …" : "The payloads are proposals: edit them."}
        </span>
      </h2>
      <p role="status" class={(text ? isError : blocked.length > 0) ? "problem" : "hint"} data-feedback>
        {hasWaitingStep ? waitingText : text || notice}
      </p>
      {inputs.length === 0 && (steps.length > 0 || notice === "") && <p class="empty">{empty}</p>}
      <ul>
        {[...grouped(inputs, rowOf)].map(([row, options]) => (
          <InputRow key={row} row={row} options={options} />
        ))}
        {guards.map(({ key, text: guard, answer }) => (
          <li key={key} class="guard-row">
            <code>{`[${guard}]`}</code>
            <div class="joined" role="group" aria-label={`Result of ${guard}`}>
              {answers.map((one) => (
                <button
                  type="button"
                  title={one === "auto" ? "Run the guard" : "Override the guard"}
                  aria-pressed={one === answer}
                  onClick={() => void request({ type: "guard", key, answer: one })}
                >
                  {one}
                </button>
              ))}
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The field has what the button sends: at first a proposal that takes a transition. */
function InputRow({ row, options }: Readonly<{ row: string; options: readonly [InputOption, ...InputOption[]] }>) {
  const { label: chosen, typed = "" } = drafts.value[row] ?? {};
  const option = options.find((one) => one.label === chosen) ?? options.find((one) => one.isTaken) ?? options[0];
  const { label, kind, name, payload, beyondJson, preview, isWaiting } = option;
  const [verb, carried] = words[kind];
  const isEmptied = useSignal(false);
  const draft = (next: string, text: string): void => {
    drafts.value = { ...drafts.value, [row]: { label: next, typed: text === payload ? "" : text } };
  };
  const take = (): void => void request({ type: "input", label, json: typed });
  return (
    <li>
      <button type="button" class="primary cut" data-input={label} onClick={take}>
        {verb + name}
      </button>
      {carried !== "" && (
        <input
          aria-label={`${carried} of ${name}`}
          placeholder={payload || carried}
          spellcheck={false}
          value={typed || (isEmptied.value ? "" : payload)}
          onInput={({ currentTarget: { value } }) => {
            isEmptied.value = value === "";
            draft(label, value);
          }}
          onBlur={() => (isEmptied.value = false)}
          onKeyDown={onEnter(take)}
        />
      )}
      {options.length > 1 && (
        <select
          aria-label={`Proposals for ${verb}${name}`}
          title={`${options.length} proposals`}
          value={typed === "" ? label : ""}
          onChange={(event) => draft(event.currentTarget.value, "")}
        >
          {options.map((one) => (
            <option
              value={one.label}
            >{`${one.payload.slice(0, 80)} ${one.beyondJson.slice(0, 40)} ${one.preview}`}</option>
          ))}
        </select>
      )}
      <span class="hint">
        {typed !== "" ? (
          `your ${carried}`
        ) : isWaiting === true ? (
          <em data-waiting>waits for a payload …</em>
        ) : (
          <Breakable text={beyondJson === "" ? preview : `with ${beyondJson} ${preview}`} />
        )}
      </span>
    </li>
  );
}

function PathPane({ view: { steps, blocked, cursor, input } }: Props) {
  const typed = useSignal<string | null>(null);
  const rows = [...steps, ...blocked.map(({ label, problem }) => ({ label, outcome: problem, effects: [] }))];
  const goTo = (step: number) => () => void request({ type: "go", step });
  const remove = (step: number, count: number) => () => void request({ type: "remove", step, count });
  const restart = (): void => void request({ type: "restart", json: typed.value ?? "" });
  const later = Math.max(1, cursor + 1);
  return (
    <section class="pane log path" aria-label="Path">
      <div class="buttons">
        <h2 class="grow">Path</h2>
        <div class="joined">
          <button type="button" aria-label="Step back" data-repeats disabled={cursor < 1} onClick={goTo(cursor - 1)}>
            ◂
          </button>
          <button
            type="button"
            aria-label="Step forward"
            data-repeats
            disabled={cursor + 1 >= steps.length}
            onClick={goTo(cursor + 1)}
          >
            ▸
          </button>
        </div>
        <button type="button" title="Go to the start, and keep the steps" onClick={restart}>
          Restart
        </button>
        <button type="button" disabled={cursor < 1} onClick={() => void request({ type: "save" })}>
          Save as test
        </button>
      </div>
      <ol>
        {rows.map(({ label, outcome, effects }, step) => (
          <li
            key={step}
            data-step={step}
            data-blocked={step >= steps.length}
            ref={step === cursor ? keepInSight : null}
          >
            <button type="button" class="item" aria-current={step === cursor ? "step" : undefined} onClick={goTo(step)}>
              <span class="step-name">{label}</span>
              <span class={step < steps.length ? "hint" : "hint problem"}>
                <Breakable text={outcome} />
              </span>
            </button>
            {step > 0 && (
              <button type="button" class="remove" aria-label={`Delete step ${step}`} onClick={remove(step, 1)}>
                ×
              </button>
            )}
            {step === 0 && input !== undefined && (
              <label class="buttons step-seen hint">
                input of the machine
                <input
                  class="grow"
                  spellcheck={false}
                  value={typed.value ?? input}
                  onInput={(event) => (typed.value = event.currentTarget.value)}
                  onKeyDown={onEnter(restart)}
                />
              </label>
            )}
            {effects.length > 0 && <p class="step-seen hint">{`not run: ${effects.join(", ")}`}</p>}
            {step === cursor && later < rows.length && (
              <p class="step-seen hint">
                A new step goes here.{" "}
                <button type="button" class="link" onClick={remove(later, rows.length)}>
                  Delete the later steps
                </button>
              </p>
            )}
          </li>
        ))}
      </ol>
    </section>
  );
}
