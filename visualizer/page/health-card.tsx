/** The card that shows the cluster's verdict, as `quorate cluster health` gives it. The page derives no verdict from traces. */
import type { ClusterHealth, Finding } from "#machines/protocol/cluster/health";
import { healthCommand } from "../stream.ts";
import { type Polled, usePolled } from "./polled.ts";

const maxNamed = 3;

/** The card's tone, its headline, and the sentence below it. */
type Shown = readonly [tone: "good" | "weak" | "bad" | "unknown", headline: string, detail: string];

export function HealthCard() {
  const [tone, headline, detail] = show(usePolled<ClusterHealth>(healthCommand));
  return (
    <section class={`pane card ${tone}`} aria-label="Health" data-health={tone}>
      <h2>Health</h2>
      <p class="verdict" role="status">
        <span class="lamp" aria-hidden="true" />
        {headline}
      </p>
      <p>{detail}</p>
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
    return [
      "good",
      "Healthy",
      warnings.length === 0 ? "All nodes answer, and have their data." : `Warning: ${firstOf(warnings)}`,
    ];
  const ofKind = (...kinds: string[]): Finding[] => problems.filter(({ kind }) => kinds.includes(kind));
  const detail = firstOf(problems);
  if (ofKind("no-answer").length > 0) return ["bad", "No node answers", detail];
  if (ofKind("not-enabled").length > 0) return ["weak", "No ensemble yet", "Run quorate cluster enable."];
  const idle = ofKind("no-leader").map(({ ensemble }) => ensemble);
  if (idle.length > 0) return ["bad", `No leader for ${formatNames(idle)}`, detail];
  const refusing = ofKind("ensemble-refuses", "disk-full");
  if (refusing.length > 0) return ["bad", "Requests are refused", firstOf(refusing)];
  const down = ofKind("node-down").map(({ node }) => node);
  return ["weak", down.length > 0 ? `Working without ${formatNames(down)}` : "Not healthy", detail];
}

function firstOf(findings: readonly Finding[]): string {
  const more = findings.length > 1 ? ` (and ${findings.length - 1} more: see quorate cluster health)` : "";
  return `${findings[0]?.message ?? ""}${more}`;
}

function formatNames(names: readonly (string | undefined)[]): string {
  return `${names.slice(0, maxNamed).join(", ")}${names.length > maxNamed ? ` and ${names.length - maxNamed} more` : ""}`;
}
