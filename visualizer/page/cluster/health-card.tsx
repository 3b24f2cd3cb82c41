/**
 * The card that says whether users get their work done. It has the findings of `quorate cluster health`, and the durable
 * actors that fail or wait. The page derives no verdict from traces.
 */
import { useEffect } from "preact/hooks";
import type { FailingActors } from "../../cluster/actor-views.ts";
import type { HealthView, Impact } from "../../cluster/health-view.ts";
import { type Known, lastKnown } from "../../history/known.ts";
import { healthCommand } from "../../history/stream.ts";
import { BacklogList, FailingList, jobsText, useFailingActors } from "../durable/failing-list.tsx";
import { usePolled } from "../state/polled.ts";
import { FindingList, rated } from "./findings.tsx";
import { lags } from "./lag.tsx";
import { faultsText } from "../../cluster/faults.ts";
import { keyCounts } from "../state/key-counts.ts";
import { faults, hello } from "../state/model.ts";

export function HealthCard() {
  const polled = usePolled<HealthView>(healthCommand);
  const health = polled.kind === "current" ? polled.value : undefined;
  const found = useFailingActors(health !== undefined && hello.value.commands.includes("actors.failing"));
  useEffect(() => {
    lags.value = new Map(health?.lags);
    keyCounts.value = new Map(health?.keys.map(([ensemble, counts]) => [ensemble, new Map(counts)]));
  }, [health]);
  const { tone, headline, detail } = show(polled, found);
  const count = health?.problems.length ?? 0;
  return (
    <section class={`pane card ${tone}`} aria-label="Health" data-health={tone}>
      <h2>Health {count > 1 && <span class="count">{`${count} problems`}</span>}</h2>
      <p class="verdict" role="status">
        <span class="lamp" aria-hidden="true" />
        {headline}
      </p>
      {detail !== undefined && <p>{detail}</p>}
      <div class="troubles">
        {health && <FindingList findings={rated(health)} hasLinks />}
        <BacklogList backlogs={lastKnown(found)?.backlogs ?? []} />
      </div>
      <p class="buttons failing-actors">
        <FailingList found={found} />
      </p>
    </section>
  );
}

function show(polled: Known<HealthView>, found: Known<FailingActors>): Impact {
  if (polled.kind !== "current")
    return { tone: "isFault" in polled ? "bad" : "unknown", headline: "Not known", detail: polled.why };
  const impact = withFaults(polled.value.impact);
  return found.kind === "current" ? withActors(impact, found.value) : impact;
}

/** The nodes notice a fault only after a timeout, and a slight one never. */
function withFaults(impact: Impact): Impact {
  const text = faultsText(faults.value);
  if (text === "") return impact;
  const detail = `Right now, ${text}.`;
  return impact.tone === "good" ? { tone: "weak", headline: "A fault is in force", detail } : { ...impact, detail };
}

/** Waiting jobs matter more to users than a fault that the cluster tolerates, and less than an outage. */
function withActors(impact: Impact, { actors, backlogs }: FailingActors): Impact {
  const due = backlogs.reduce((sum, one) => sum + one.due, 0);
  const detail = impact.tone === "good" ? "The cluster itself is healthy." : `${impact.headline}.`;
  if (due > 0 && impact.tone !== "bad") return { tone: "weak", headline: `${jobsText(due)} waiting`, detail };
  return actors.length > 0 && impact.tone === "good"
    ? { tone: "weak", headline: "Actors are failing", detail }
    : impact;
}
