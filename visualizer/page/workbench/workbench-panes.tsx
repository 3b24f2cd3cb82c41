/** The panes beside the chart of a source file: the possible inputs, the guards, and the path so far. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { shorten } from "../../chart/text.ts";
import type { GuardAnswer, InputOption, WorkbenchView } from "../../workbench/page-protocol.ts";
import { ContextPane } from "../application/context-pane.tsx";
import { ChartPane } from "../chart/chart-pane.tsx";
import { feedback, payload, request, requestWithPayload } from "./workbench-requests.ts";
import { SideHandle } from "../widgets/side-handle.tsx";
import { Breakable } from "../widgets/widgets.tsx";

interface Props {
  readonly view: WorkbenchView;
}

const maxProposalLength = 300;
const waitingText = "Your step follows when the search has found its payload. Type your own to go on at once.";
const answers: readonly GuardAnswer[] = ["auto", "true", "false"];
const verbs: Readonly<Record<InputOption["kind"], string>> = {
  event: "",
  resolve: "Resolve ",
  reject: "Reject ",
  snapshot: "Snapshot of ",
  timer: "Wait ",
};

export function WorkbenchPanes({ view }: Props) {
  return (
    <>
      {view.loadError !== "" && (
        <p class="notice failure load-error" role="alert" data-load-error>
          {view.loadError}
        </p>
      )}
      {view.violations?.map((text) => (
        <p key={text} class="notice failure" role="alert" data-invariant>
          {text}
        </p>
      ))}
      <main class="panes view-application view-workbench">
        <ChartPane />
        <div class="side">
          <InputsPane view={view} />
          {view.guards.length > 0 && <GuardsPane view={view} />}
          <ContextPane />
        </div>
        <PathPane view={view} />
        <SideHandle />
      </main>
    </>
  );
}

/** The input whose proposal was last copied into the field. */
let copiedFrom = "";

function take(label: string): void {
  copiedFrom = "";
  void requestWithPayload((json) => ({ type: "input", label, json }));
}

function InputsPane({ view: { inputs, isDone, steps, notice, loadError, isSearching, hasWaitingStep } }: Props) {
  const { isError, text } = feedback.value ?? {};
  const list = useRef<HTMLUListElement>(null);
  // Enter takes a step only if it is clear which one is meant.
  const takeKey = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault();
    const meant = inputs.find(({ label }) => label === copiedFrom || inputs.length === 1);
    if (meant === undefined) list.current?.querySelector("button")?.focus();
    else take(meant.label);
  };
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
          {isSearching === true ? "The search still runs …" : "Click a transition, or choose here."}
        </span>
      </h2>
      <input
        aria-label="Payload"
        placeholder='Your own payload, such as { "id": 1 }'
        spellcheck={false}
        value={payload.value}
        onInput={(event) => (payload.value = event.currentTarget.value)}
        onKeyDown={takeKey}
      />
      <p role="status" class={isError ? "problem" : "hint"} data-feedback>
        {hasWaitingStep ? waitingText : text || notice}
      </p>
      {inputs.length === 0 && (steps.length > 0 || notice === "") && <p class="empty">{empty}</p>}
      <ul ref={list} data-list>
        {inputs.map(({ label, kind, name, payload: proposed, beyondJson, preview, isWaiting }) => (
          <li key={label}>
            <button type="button" class="primary cut" data-input={label} onClick={() => take(label)}>
              {`${verbs[kind]}${name}`}
            </button>
            <span class="hint">
              {proposed !== "" && <Proposal label={label} json={proposed} />}{" "}
              {beyondJson !== "" && (
                <span title="JSON cannot express this, so a payload of your own lacks it.">{`with ${beyondJson} `}</span>
              )}
              {isWaiting === true ? <em data-waiting>waits for a payload …</em> : <Breakable text={preview} />}
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}

function Proposal({ label, json }: Readonly<{ label: string; json: string }>) {
  return (
    <button
      type="button"
      class="proposal"
      title={`Copy into the payload field: ${shorten(json, maxProposalLength)}`}
      onClick={() => ([copiedFrom, payload.value] = [label, json])}
    >
      {shorten(json, maxProposalLength)}
    </button>
  );
}

function GuardsPane({ view: { guards } }: Props) {
  return (
    <section class="pane guards" aria-label="Guards">
      <h2>
        Guards <span class="count">“auto” runs the guard.</span>
      </h2>
      {guards.map(({ key, text, answer }) => (
        <div key={key} class="guard-row">
          <code>{text}</code>
          <div class="joined" role="group" aria-label={`Result of ${text}`}>
            {answers.map((one) => (
              <button
                key={one}
                type="button"
                aria-pressed={one === answer}
                onClick={() => void request({ type: "guard", key, answer: one })}
              >
                {one}
              </button>
            ))}
          </div>
        </div>
      ))}
    </section>
  );
}

function PathPane({ view: { steps } }: Props) {
  const list = useRef<HTMLOListElement>(null);
  useLayoutEffect(() => list.current?.scrollTo(0, list.current.scrollHeight), [steps.length]);
  const hasMoved = steps.length > 1;
  return (
    <section class="pane log path" aria-label="Path">
      <div class="buttons">
        <h2 class="grow">Path</h2>
        <button
          type="button"
          data-repeats
          disabled={!hasMoved}
          onClick={() => void request({ type: "back", step: steps.length - 2 })}
        >
          Step back
        </button>
        <button type="button" onClick={() => void requestWithPayload((json) => ({ type: "restart", json }))}>
          Restart
        </button>
        <button type="button" disabled={!hasMoved} onClick={() => void request({ type: "save" })}>
          Save as test
        </button>
      </div>
      <ol ref={list} data-list>
        {steps.map(({ label, outcome, effects }, step) => (
          <li key={step} data-step={step}>
            <button
              type="button"
              class="item"
              title="Go back to this step"
              onClick={() => void request({ type: "back", step })}
            >
              <span class="step-name">{label}</span>
              <span class="hint">
                <Breakable text={outcome} />
              </span>
            </button>
            {effects.length > 0 && <p class="step-seen hint">{`not run: ${effects.join(", ")}`}</p>}
          </li>
        ))}
      </ol>
    </section>
  );
}
