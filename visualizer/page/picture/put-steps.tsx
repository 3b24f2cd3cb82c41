/** The steps of a replayed put, each with its NATS subjects and its time on the leader's clock. */
import { goToScene, position, scenes } from "../replay/replay.ts";
import { durationText } from "../widgets/text.ts";
import { subjectOf } from "./cast.ts";

/** Scrolls only the list, because the page must stay where its reader has put it. */
function keepInSight(item: HTMLElement | null): void {
  const list = item?.parentElement;
  if (item && list) list.scrollTop = item.offsetTop + (item.offsetHeight - list.clientHeight) / 2;
}

export function PutSteps() {
  const steps = scenes.value.slice(1);
  const startMs = steps[0]?.step?.record.at ?? 0;
  return (
    <ol class="put-steps" aria-label="Steps of the put">
      {steps.map(({ caption, messages, step }, at) => {
        const isCurrent = at + 1 === position.value;
        return (
          <li key={at} class={at < position.value ? "taken" : undefined} ref={isCurrent ? keepInSight : null}>
            <button type="button" aria-current={isCurrent ? "step" : undefined} onClick={() => goToScene(at + 1)}>
              <strong>{caption?.heading}</strong>
              <span class="hint">{step?.record.node ? `+${durationText(step.record.at - startMs)}` : ""}</span>
              {messages.flatMap(({ channel, to }) => to.map((node) => <code>{subjectOf(channel, node)}</code>))}
            </button>
          </li>
        );
      })}
    </ol>
  );
}
