/** The sentences of the last replayed episode, as a list. The current one is marked, and a click goes to its step. */
import type { Scene } from "../../episodes/scene.ts";
import { subjectOf } from "../picture/cast.ts";
import { hasTokens } from "../state/selection.ts";
import { memo } from "../widgets/memo.ts";
import { clockText, durationText, wayText } from "../widgets/text.ts";
import { Badge, Breakable, keepInSight } from "../widgets/widgets.tsx";
import { reasonsOf } from "./reasons.ts";
import {
  closeTranscript,
  goToScene,
  isAtEnd,
  position,
  replayed,
  scenes,
  takeReplayKey,
  transcribed,
} from "./replay.ts";

/** A click in the list of episodes, which is further down, can open a transcript above the visible part of its column. */
function showTop(section: HTMLElement | null): void {
  const column = section?.parentElement;
  if (!section || !column) return;
  // The column is measured after the browser has adjusted its offset to the new pane.
  requestAnimationFrame(() => {
    column.scrollTop += Math.min(0, section.getBoundingClientRect().top - column.getBoundingClientRect().top);
  });
}

/** Beside a chart, the pane of the player would take the same key again. */
function takeKey(event: KeyboardEvent): void {
  event.stopPropagation();
  takeReplayKey(event);
}

export function Transcript() {
  const episode = transcribed.value;
  if (episode === null) return null;
  const steps = scenes.value.slice(1);
  const current = replayed.value === null ? undefined : position.value;
  const isPut = episode.kind === "put";
  return (
    <section
      key={episode.end.serial}
      ref={showTop}
      class="pane transcript"
      aria-label="Transcript"
      data-transcript={episode.kind}
      data-ended={isAtEnd.value}
      onKeyDown={takeKey}
    >
      <h2>
        <span class="grow cut" title={episode.sentence}>
          {current === undefined ? episode.title : "Transcript"}
        </span>
        <time class="count">{`at ${clockText(episode.end.time)}`}</time>
        <button type="button" class="link" aria-label="Close the transcript" onClick={closeTranscript}>
          Close
        </button>
      </h2>
      <ol data-list class={isPut ? "put-steps" : undefined}>
        {steps.map((one, at) => (
          <li
            key={at}
            class={at < (current ?? Infinity) ? "taken" : undefined}
            ref={at + 1 === current ? keepInSight : null}
          >
            <button
              type="button"
              aria-current={at + 1 === current ? "step" : undefined}
              onClick={() => goToScene(at + 1)}
            >
              <Line scene={one} startMs={isPut ? steps[0]?.step?.record.at : undefined} />
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** @param startMs the start of a put on its leader's clock. Only the steps of a put show their times and subjects. */
const Line = memo(({ scene, startMs }: Readonly<{ scene: Scene; startMs: number | undefined }>) => {
  const { step, steps, caption, messages } = scene;
  if (step === null) return null;
  const nodes = steps.map(({ record }) => record.node).sort();
  const isTimed = startMs !== undefined && step.record.node !== "";
  const subjects = isTimed ? messages.flatMap(({ channel, to }) => to.map((node) => subjectOf(channel, node))) : [];
  return (
    <>
      {isTimed && <span class="hint since">{`+${durationText(step.record.at - startMs)}`}</span>}
      {caption === undefined && hasTokens.value && nodes.map((node) => <Badge name={node} />)}
      <strong>
        <Breakable text={caption?.heading ?? wayText(step)} />
      </strong>{" "}
      {subjects.map((subject) => subject !== "" && <code>{subject}</code>)}
      <span class="sentence">{caption?.text ?? reasonsOf(steps)}</span>
    </>
  );
});
