/** Copies the address of the current view together with the access key, which the address bar does not show. */
import { signal } from "@preact/signals";

const warning = "It holds the access key: whoever has it can see and do all that you can on this page.";
const outcome = signal<{ readonly text: string; readonly link?: string } | null>(null);

async function copy(): Promise<void> {
  const response = await fetch("/key").catch(() => undefined);
  if (response?.ok !== true) {
    outcome.value = { text: "No link was copied, because the inspector has stopped or restarted." };
    return;
  }
  const link = `${location.origin}/?token=${await response.text()}${location.hash}`;
  try {
    await navigator.clipboard.writeText(link);
    outcome.value = { text: `The link is copied. ${warning}` };
  } catch {
    // Over plain HTTP, only a page on loopback has a clipboard.
    outcome.value = { text: `Copy this link. ${warning}`, link };
  }
}

export function CopyLink() {
  const shown = outcome.value;
  return (
    <>
      <button type="button" class="link" title={`A link to this view. ${warning}`} onClick={() => void copy()}>
        Copy link
      </button>
      {shown !== null && (
        <div class="pane copied">
          <p role="alert">{shown.text}</p>
          {shown.link !== undefined && (
            <input readOnly aria-label="Link" value={shown.link} onFocus={(event) => event.currentTarget.select()} />
          )}
          <button type="button" onClick={() => (outcome.value = null)}>
            Close
          </button>
        </div>
      )}
    </>
  );
}
