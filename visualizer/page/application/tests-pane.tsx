/** The list of planned tests, and the steps of the one that is played. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { candidatesByLeaf, isGuarded } from "../../application/step-outcome.ts";
import { chart } from "../state/selection.ts";
import type { PlannedStep } from "../../history/stream.ts";
import { play, position, tests } from "./tests.ts";

/** Left and right change the step, and up and down the test. Input fields and scrolled panes keep their own keys. */
function takeKey(event: KeyboardEvent): void {
  const { target, key, altKey, ctrlKey, metaKey } = event;
  if (altKey || ctrlKey || metaKey) return;
  if (target instanceof Element && target.closest("input, select, [role=region]") !== null) return;
  const { test, step } = position.peek();
  if (key === "ArrowRight") play(test, step + 1);
  else if (key === "ArrowLeft") play(test, step - 1);
  else if (key === "ArrowDown") play(test + 1, 0);
  else if (key === "ArrowUp") play(test - 1, 0);
  else return;
  event.preventDefault();
}

export function TestsPane() {
  useLayoutEffect(() => {
    addEventListener("keydown", takeKey);
    return () => removeEventListener("keydown", takeKey);
  }, []);
  const { list, missing } = tests.value ?? { list: [], missing: [] };
  const { test, step } = position.value;
  const steps = list[test]?.steps ?? [];
  return (
    <section class="pane tests" aria-label="Tests">
      <h2>
        Tests <span class="count">{list.length}</span>
      </h2>
      <div class="player">
        <button type="button" aria-label="Step back" data-repeats onClick={() => play(test, step - 1)}>
          ◂
        </button>
        <button type="button" aria-label="Step forward" data-repeats onClick={() => play(test, step + 1)}>
          ▸
        </button>
        <span role="status" data-step={step}>{`step ${step} of ${steps.length - 1}`}</span>
        <span class="muted-text">← → steps, ↑ ↓ tests</span>
      </div>
      <ol class="test-list">
        {list.map(({ title }, at) => (
          <li key={at}>
            <button type="button" aria-expanded={at === test} onClick={() => play(at, 0)}>
              {title}
            </button>
            {at === test && <Steps steps={steps} current={step} choose={(next) => play(at, next)} />}
          </li>
        ))}
      </ol>
      {missing.length > 0 && (
        <details class="missing">
          <summary>{`Not covered: ${missing.length}`}</summary>
          <dl>
            {missing.map(({ id, reason }) => (
              <div key={id}>
                <dt>{id}</dt>
                <dd>{reason}</dd>
              </div>
            ))}
          </dl>
        </details>
      )}
    </section>
  );
}

interface StepsProps {
  readonly steps: readonly PlannedStep[];
  readonly current: number;
  readonly choose: (step: number) => void;
}

function Steps({ steps, current, choose }: StepsProps) {
  const list = useRef<HTMLOListElement>(null);
  useLayoutEffect(() => reveal(list.current?.querySelector("[aria-current]") ?? null));
  return (
    <ol class="test-steps" ref={list}>
      {steps.map((step, at) => (
        <li key={at}>
          <button type="button" aria-current={at === current ? "step" : undefined} onClick={() => choose(at)}>
            <span class="step-name">{step.called}</span>
            <span class="muted-text">{resultOf(step, steps[at - 1])}</span>
          </button>
          {at === current && <Seen step={step} />}
        </li>
      ))}
    </ol>
  );
}

/** Scrolls the list, and not the page: the chart stays where it is. */
function reveal(step: Element | null): void {
  const view = step?.closest(".test-list");
  if (step === null || view === null || view === undefined) return;
  const own = step.getBoundingClientRect();
  const around = view.getBoundingClientRect();
  if (own.top < around.top) view.scrollTop += own.top - around.top;
  else if (own.bottom > around.bottom) view.scrollTop += own.bottom - around.bottom;
}

function resultOf({ states, taken, refused }: PlannedStep, before: PlannedStep | undefined): string {
  if (before === undefined) return states.join(", ");
  const reached = states.filter((path) => !before.states.includes(path));
  if (reached.length > 0) return `→ ${reached.join(", ")}`;
  if (taken.length > 0) return "no change of state";
  const definition = chart.value?.definition;
  const tried = definition && refused !== undefined ? candidatesByLeaf(definition, before.states, refused) : [];
  const guards = new Set(tried.flat().flatMap((one) => (isGuarded(one) ? `[${one.guard}]` : [])));
  return guards.size === 0 ? "nothing happens" : `refused by ${[...guards].join(", ")}`;
}

/** Shows the effects that a step requests, and the changes of the context. */
function Seen({ step: { does, now } }: { readonly step: PlannedStep }) {
  const changes = Object.entries(now);
  if (does.length + changes.length === 0) return null;
  return (
    <ul class="step-seen">
      {does.map((deed, at) => (
        <li key={at}>{deed}</li>
      ))}
      {changes.map(([name, value]) => (
        <li key={name}>{`${name} = ${value}`}</li>
      ))}
    </ul>
  );
}
