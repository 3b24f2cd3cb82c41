/** The chart as a table: every transition, also those that the picture lists inside a box or leaves out. */
import type { ChartDefinition, ChartTransition } from "../../chart/definition.ts";
import { isWithin } from "../../chart/parts.ts";
import { labelOf } from "../../chart/wording.ts";
import type { MachineChart } from "../../history/stream.ts";
import { heatOf } from "./heat.ts";
import { hasTokens, lastTaken, places } from "../state/selection.ts";
import { placesOfState, placesOfTransitions, SourceLinks } from "../workbench/source-links.tsx";
import { TableHead } from "../widgets/widgets.tsx";
import { isWorkbench } from "../workbench/workbench.ts";

export function ChartTable({ chart }: { readonly chart: MachineChart }) {
  const { definition } = chart;
  const taken = lastTaken.value;
  const counts = heatOf()?.transitions ?? null;
  return (
    <div class="twin">
      <div class="twin-scroll" tabIndex={0} role="region" aria-label="Table of transitions">
        <table>
          <caption>{`Transitions of ${definition.id}`}</caption>
          <TableHead
            columns={[
              "state",
              "event",
              "guard",
              "to",
              "actions",
              ...(hasTokens.value ? ["why"] : []),
              ...(counts === null ? [] : ["seen"]),
              ...(isWorkbench.value ? ["source"] : []),
            ]}
          />
          <tbody>
            {["", ...definition.states.map((state) => state.path)].map((path) => (
              <StateRows key={path} path={path} definition={definition} taken={taken} counts={counts} />
            ))}
          </tbody>
        </table>
      </div>
    </div>
  );
}

interface StateRowsProps {
  readonly path: string;
  readonly definition: ChartDefinition;
  readonly taken: readonly string[];
  /** How often each transition was taken, or null while the counts are hidden. */
  readonly counts: Readonly<Record<string, number>> | null;
}

function StateRows({ path, definition, taken, counts }: StateRowsProps) {
  const own = definition.transitions.filter((transition) => transition.source === path);
  const here = places.value
    .filter(({ at }) => path !== "" && at.some((state) => isWithin(state, path)))
    .map(({ node }) => (hasTokens.value ? node : "active"))
    .join(", ");
  const label = path === "" ? "any state" : path;
  const heading = (
    <>
      {here === "" ? label : `${label} (${here})`} <SourceLinks places={placesOfState(path)} />
    </>
  );
  if (own.length === 0) {
    return (
      <tr>
        <th scope="row">{heading}</th>
        <td colSpan={4 + Number(hasTokens.value) + Number(counts !== null) + Number(isWorkbench.value)}>
          no transitions of its own
        </td>
      </tr>
    );
  }
  return (
    <>
      {own.map((transition, index) => (
        <tr key={transition.id} class={taken.includes(transition.id) ? "last" : ""}>
          {index === 0 && (
            <th scope="rowgroup" rowSpan={own.length}>
              {heading}
            </th>
          )}
          <td>{labelOf(definition, transition)}</td>
          <td>{transition.guard}</td>
          <td>{targetText(transition)}</td>
          <td>{transition.actions.join(", ")}</td>
          {hasTokens.value && <td>{transition.description}</td>}
          {counts !== null && <td>{counts[transition.id] ?? 0}</td>}
          {isWorkbench.value && (
            <td>
              <SourceLinks places={placesOfTransitions([transition.id])} />
            </td>
          )}
        </tr>
      ))}
    </>
  );
}

function targetText(transition: ChartTransition): string {
  if (transition.ignored) return "(ignored)";
  return transition.targets.length === 0 ? "(stays)" : transition.targets.join(", ");
}
