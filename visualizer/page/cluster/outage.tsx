/** Says why an ensemble does not serve, as far as the traces tell. */
import { members } from "../state/members.ts";
import { faults, isCutOff, nodes } from "../state/model.ts";
import { leaders } from "../state/selection.ts";
import { largestGroup } from "../../cluster/faults.ts";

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
  const heard = own.filter((node) => !silent.includes(node));
  const cut = heard.filter((node) => faults.value.cuts.flat().includes(node));
  if (silent.length + cut.length === 0) return undefined;
  const missing = [
    ...(silent.length > 0 ? [`No answer from ${silent.join(", ")}.`] : []),
    ...(cut.length > 0 ? [`Cut off: ${cut.join(", ")}.`] : []),
  ].join(" ");
  if (leaders.value.has(ensemble) || 2 * largestGroup(faults.value, heard).length > own.length) return missing;
  return `${missing} ${ensemble} can elect no leader until a majority of its members is back.`;
}
