/** Spreads rendering over frames, so that none of them is long. */
import { Component, type ComponentChild } from "preact";

interface PaceProps {
  /** The number of such components that may render in one frame. */
  readonly perFrame: number;
  readonly isUrgent: boolean;
  readonly children: ComponentChild;
}

/** No render is delayed by more than about this many frames. */
const maxFrames = 24;
const waiting = new Set<Paced>();
let isScheduled = false;

function renderSome(least: number): void {
  const count = Math.max(least, waiting.size / maxFrames);
  for (const [done, each] of [...waiting].entries()) {
    if (done >= Math.max(count, each.props.perFrame)) break;
    each.forceUpdate();
    each.isDue = true;
    waiting.delete(each);
  }
  isScheduled = waiting.size > 0;
  if (isScheduled) requestAnimationFrame(() => renderSome(count));
}

/** Shows new children when its turn comes. Until then it shows the earlier ones, or nothing. */
export class Paced extends Component<PaceProps> {
  isDue = false;
  #shown: ComponentChild = null;

  override componentWillUnmount(): void {
    waiting.delete(this);
  }

  override render({ children, isUrgent }: PaceProps): ComponentChild {
    if (isUrgent || this.isDue) this.#shown = children;
    this.isDue = false;
    if (this.#shown !== children) {
      waiting.add(this);
      if (!isScheduled) requestAnimationFrame(() => renderSome(0));
      isScheduled = true;
    }
    return this.#shown;
  }
}

/** Runs `work` in a task of its own after the next frame. A hidden page gets no frames, and does not wait for one. */
export function afterPaint(work: () => void): void {
  const run = (): void => {
    cancelAnimationFrame(frame);
    document.removeEventListener("visibilitychange", run);
    setTimeout(work);
  };
  const frame = requestAnimationFrame(run);
  if (document.hidden) run();
  else document.addEventListener("visibilitychange", run);
}
