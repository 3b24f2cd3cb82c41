/** The switch of the first screen between the charts of the peer, the exchange and the manager. */
import { openedNode } from "../picture/node-pane.tsx";
import { leaveReplayFor } from "../replay/replay.ts";
import { charts } from "../state/model.ts";
import { chart, mainMachines } from "../state/selection.ts";

const jobs: Readonly<Record<string, string>> = {
  peer: "elects a leader",
  exchange: "repairs a replica",
  manager: "joins a node",
};

export function ChartSwitch() {
  const chosen = chart.value?.name ?? "";
  // A request of the ring has a button only while its transcript selects its chart.
  const offered = [...new Set([...mainMachines, chosen])].flatMap(
    (wanted) => charts.value.find(({ name }) => name === wanted) ?? [],
  );
  const choose = (name: string): void => {
    openedNode.value = "";
    if (name !== chosen) leaveReplayFor(name);
  };
  return (
    <div class="joined chart-switch" role="group" aria-label="Statechart to show">
      {offered.map(({ name, purposes }) => (
        <button
          key={name}
          type="button"
          data-machine={name}
          title={purposes?.[""]}
          aria-pressed={name === chosen}
          onClick={() => choose(name)}
        >
          <strong>{`${name} chart`}</strong> <span>{jobs[name]}</span>
        </button>
      ))}
    </div>
  );
}
