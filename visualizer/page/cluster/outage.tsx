/** Says why an ensemble does not serve, as far as the traces tell. */
import { members } from "../state/members.ts";
import { isCutOff, nodes } from "../state/model.ts";
import { leaders } from "../state/selection.ts";

export function Outage({ ensemble }: { readonly ensemble: string }) {
  const text = outageOf(ensemble);
  return text === undefined ? null : (
    <p class="problem" data-outage>
      {text}
    </p>
  );
}

function outageOf(ensemble: string): string | undefined {
  if (isCutOff.value) return `Without NATS, the state of ${ensemble} is not known.`;
  const own = members.value.get(ensemble) ?? [];
  const silent = own.filter((node) => nodes.value.get(node)?.state !== "live");
  if (silent.length === 0) return undefined;
  const missing = `No answer from ${silent.join(", ")}.`;
  if (leaders.value.has(ensemble) || 2 * silent.length < own.length) return missing;
  return `${missing} ${ensemble} can elect no leader until a majority of its members is back.`;
}
