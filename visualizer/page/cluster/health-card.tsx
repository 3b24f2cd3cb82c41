/** The card that shows the cluster's verdict, as `quorate cluster health` gives it. The page derives no verdict from traces. */
import type { ClusterHealth, Finding } from "#machines/protocol/cluster/health";
import { healthCommand } from "../../history/stream.ts";
import { FailingList } from "../durable/failing-list.tsx";
import { type Polled, usePolled } from "../state/polled.ts";
import { FindingList, rated } from "./findings.tsx";

const maxNamed = 3;
/** The first screen may stay open all day, so it seldom searches for failing actors. */
const searchPauseMs = 30_000;

/** The card's tone, its headline, and the sentence below it. */
type Shown = readonly [tone: "good" | "weak" | "bad" | "unknown", headline: string, detail?: string];

export function HealthCard() {
  const polled = usePolled<ClusterHealth>(healthCommand);
  const [tone, headline, detail] = show(polled);
  const count = polled.kind === "answered" ? polled.result.problems.length : 0;
  return (
    <section class={`pane card ${tone}`} aria-label="Health" data-health={tone}>
      <h2>Health {count > 1 && <span class="count">{`${count} problems`}</span>}</h2>
      <p class="verdict" role="status">
        <span class="lamp" aria-hidden="true" />
        {headline}
      </p>
      {detail !== undefined && <p>{detail}</p>}
      {polled.kind === "answered" && <FindingList findings={rated(polled.result)} hasLinks />}
      {polled.kind === "answered" && (
        <p class="buttons failing-actors">
          <FailingList pauseMs={searchPauseMs} />
        </p>
      )}
    </section>
  );
}

function show(polled: Polled<ClusterHealth>): Shown {
  switch (polled.kind) {
    case "answered":
      return describe(polled.result);
    case "failed":
      return ["bad", "Not known", polled.message];
    case "waiting":
      return ["unknown", "Not known", "The nodes have not answered yet."];
    case "unavailable":
      return ["unknown", "Not known", "Health is checked only in the live view of a cluster."];
  }
}

function describe({ healthy, problems, warnings }: ClusterHealth): Shown {
  if (healthy)
    return warnings.length === 0 ? ["good", "Healthy", "All nodes answer, and have their data."] : ["good", "Healthy"];
  const ofKind = (...kinds: string[]): Finding[] => problems.filter(({ kind }) => kinds.includes(kind));
  if (ofKind("no-answer").length > 0) return ["bad", "No node answers"];
  if (ofKind("not-enabled").length > 0) return ["weak", "No ensemble yet", "Run quorate cluster enable."];
  const idle = ofKind("no-leader").map(({ ensemble }) => ensemble);
  if (idle.length > 0) return ["bad", `No leader for ${formatNames(idle)}`];
  const refusing = ofKind("ensemble-refuses", "disk-full");
  if (refusing.length > 0) return ["bad", "Requests are refused"];
  const down = ofKind("node-down").map(({ node }) => node);
  return ["weak", down.length > 0 ? `Working without ${formatNames(down)}` : "Not healthy"];
}

function formatNames(names: readonly (string | undefined)[]): string {
  return `${names.slice(0, maxNamed).join(", ")}${names.length > maxNamed ? ` and ${names.length - maxNamed} more` : ""}`;
}
