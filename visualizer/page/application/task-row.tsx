/** Shows a promise or a callback in the list of actors: its status, and its input and result, which a click unfolds. */
import { useSignal } from "@preact/signals";
import type { TraceRecord } from "#protocol/trace";
import { summaryOf, ValueTree } from "../widgets/value-tree.tsx";

interface Props {
  /** The name with those of the ancestors. */
  readonly path: string;
  readonly name: string;
  readonly status: string;
  readonly values: TraceRecord["context"];
}

const statusWords: Readonly<Record<string, string>> = { active: "running", error: "failed" };

export function TaskRow({ path, name, status, values }: Props) {
  const isOpen = useSignal(false);
  // The result comes last, and the input stands in for it until then.
  const [field, value] = Object.entries(values).at(-1) ?? [];
  const summary = value === undefined ? "" : `${field}: ${summaryOf(value)}`;
  return (
    <div data-task={path}>
      <button
        type="button"
        class="item task"
        title={path}
        aria-expanded={isOpen.value}
        onClick={() => (isOpen.value = !isOpen.value)}
      >
        <span class="task-name cut">{name}</span> <span class="hint cut">{summary}</span>{" "}
        <span class={`status ${status}`}>{statusWords[status] ?? status}</span>
      </button>
      {isOpen.value &&
        (value === undefined ? (
          <p class="hint">It has no input and no result, or the option “context” hides them.</p>
        ) : (
          <ValueTree value={values} label={`Values of ${path}`} />
        ))}
    </div>
  );
}
