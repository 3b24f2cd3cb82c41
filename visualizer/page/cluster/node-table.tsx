/** The nodes of one zone, each with its load, its disk, its memory and its problems. */
import type { NodeVitals } from "#protocol/trace";
import type { PlacedNode } from "../../cluster/placement-view.ts";
import { FindingList, type RatedFinding } from "./findings.tsx";
import { members } from "../state/members.ts";
import { useDerived } from "../widgets/memo.ts";
import { nodeCondition, world } from "../state/model.ts";
import { route } from "../state/route.ts";
import { durationText } from "../widgets/text.ts";
import { Badge, reveal, TableHead } from "../widgets/widgets.tsx";

interface Facts {
  readonly findings: readonly RatedFinding[];
  /** See `PlacementView.silent`. */
  readonly silent: readonly string[];
}

const columns = [
  "node",
  "state",
  "replicas",
  "leaders",
  "disk",
  "memory",
  "requests/s",
  "latency",
  "uptime",
  "version",
];

export function NodeTable({ zone, nodes, ...facts }: Facts & Readonly<{ zone: string; nodes: readonly PlacedNode[] }>) {
  return (
    <table class="zone" data-zone={zone}>
      <caption class="cut">{zone === "" ? "No zone" : `Zone ${zone}`}</caption>
      <TableHead columns={columns} />
      {nodes
        .toSorted((a, b) => a.node.localeCompare(b.node, "en", { numeric: true }))
        .map((node) => (
          <NodeRows key={node.node} {...node} {...facts} />
        ))}
    </table>
  );
}

function NodeRows({ node, state, replicas, leaders, release, findings, silent }: Facts & PlacedNode) {
  const vitals = useDerived(node, () => world.value.actors.get(`vitals:${node}`)?.context);
  const { uptimeMs, disk, memory, load } = (state === "down" ? {} : (vitals ?? {})) as Partial<NodeVitals>;
  const held = replicas + silent.filter((name) => members.value.get(name)?.includes(node) === true).length;
  const own = findings.filter((one) => one.node === node);
  const condition = nodeCondition(node);
  const hasFault = !["live", "gone", "not known"].includes(condition);
  const isChosen = route.value.node === node;
  return (
    <tbody aria-current={isChosen || undefined} ref={isChosen ? reveal : null}>
      <tr data-placed-node={node} data-state={state} data-replicas={held} data-leaders={leaders}>
        <th scope="row">
          <Badge name={node} />
        </th>
        <td class={hasFault || state === "down" ? "problem" : undefined}>{hasFault ? condition : state}</td>
        <td data-label="replicas">{held}</td>
        <td data-label="leaders">{leaders}</td>
        <td class="disk">{disk ? <Disk {...disk} /> : "–"}</td>
        <td class="disk">{memory ? <Memory {...memory} /> : "–"}</td>
        <td data-label="requests/s" data-rate>
          {load ? Math.ceil(load.perSecond).toLocaleString("en-US") : "–"}
        </td>
        <td data-label="latency" data-latency>
          {typeof load?.meanMs === "number" ? `${load.meanMs.toFixed(1)} ms` : "–"}
        </td>
        <td data-label="uptime">{uptimeMs === undefined ? "–" : durationText(uptimeMs)}</td>
        <td data-label="version">{release || "–"}</td>
      </tr>
      {own.length > 0 && (
        <tr>
          <td colSpan={columns.length}>
            <FindingList findings={own} />
          </td>
        </tr>
      )}
    </tbody>
  );
}

/** The bar is full when only the reserve is left. */
function Disk({ freeBytes, totalBytes, reserveBytes }: NonNullable<NodeVitals["disk"]>) {
  const isFull = freeBytes <= reserveBytes;
  const used = isFull ? 1 : (totalBytes - freeBytes) / (totalBytes - reserveBytes);
  return (
    <div class={isFull ? "problem" : undefined} data-disk={isFull ? "full" : "free"}>
      {`${sizeText(freeBytes)} of ${sizeText(totalBytes)} free`}{" "}
      <span class="hint">{`reserve ${sizeText(reserveBytes)}`}</span>
      <span class="gauge" aria-hidden="true">
        <span class="share" style={{ width: `${100 * used}%` }} />
      </span>
    </div>
  );
}

/** The bar is full when no room is left for new keys. */
function Memory({ usedBytes, limitBytes, freeBytes, isFull }: NonNullable<NodeVitals["memory"]>) {
  const used = usedBytes / (usedBytes + (freeBytes ?? 0));
  const room = freeBytes === null ? "limit too low" : `${sizeText(freeBytes)} left for keys`;
  return (
    <div class={isFull ? "problem" : undefined} data-memory={isFull ? "full" : "free"}>
      {`${sizeText(usedBytes)} of ${sizeText(limitBytes)} used`}{" "}
      <span class="hint">{isFull ? "no new keys" : room}</span>
      <span class="gauge" aria-hidden="true">
        <span class="share" style={{ width: `${100 * used}%` }} />
      </span>
    </div>
  );
}

function sizeText(bytes: number): string {
  if (bytes < 2 ** 30) return `${Math.round(bytes / 2 ** 20)} MiB`;
  return bytes < 2 ** 40 ? `${(bytes / 2 ** 30).toFixed(1)} GiB` : `${(bytes / 2 ** 40).toFixed(1)} TiB`;
}
