/** The switch of the first screen between the charts of the peer, the exchange and the manager. */
import { leaveReplayFor } from "../replay/replay.ts";
import { charts } from "../state/model.ts";
import { chart, mainMachines } from "../state/selection.ts";

export function ChartSwitch() {
  const chosen = chart.value?.name ?? "";
  // A request of the ring has a button only while its transcript selects its chart.
  const offered = [...new Set([...mainMachines, chosen])].flatMap(
    (wanted) => charts.value.find(({ name }) => name === wanted) ?? [],
  );
  return (
    <div class="joined chart-switch" role="group" aria-label="Statechart to show">
      {offered.map(({ name, purposes }) => (
        <button
          key={name}
          type="button"
          data-machine={name}
          title={purposes?.[""]}
          aria-pressed={name === chosen}
          onClick={() => name === chosen || leaveReplayFor(name)}
        >
          {name}
        </button>
      ))}
    </div>
  );
}
