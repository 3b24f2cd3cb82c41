/** Moves a dot along the links for the messages that the nodes report while the page is live. */
import { signal, untracked, useSignal, useSignalEffect } from "@preact/signals";
import { useEffect, useMemo, useRef } from "preact/hooks";
import type { Point } from "../../chart/drawing.ts";
import { callStages, type Hop, Traffic } from "../../cluster/traffic.ts";
import { members, nodeNames } from "../state/members.ts";
import { tailEntries, version } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { chosenEnsemble, leaders } from "../state/selection.ts";

interface Dot extends Hop {
  /** When it has arrived, and its link takes the next one. */
  readonly freeAtMs: number;
}

const travelMs = 800;
/** The messages of one call are reported at once. Each stage leaves this much later, so that their order shows. */
const stageMs = 600;

/**
 * Heartbeats never end, and a running animation makes the browser draw every frame. So theirs are paused, and a timer
 * advances them by this much.
 */
const beatStepMs = 350;
const beatTravelMs = 4 * beatStepMs;

function advanceBeats(layer: Element | null): void {
  for (const dot of layer?.querySelectorAll(".heartbeat, .echo") ?? [])
    for (const animation of dot.getAnimations()) {
      const next = Number(animation.currentTime) + beatStepMs * animation.playbackRate;
      if (next < Number(animation.effect?.getComputedTiming().endTime)) animation.currentTime = next;
      else animation.finish();
    }
}

/** The operation and the key of the newest traced call. */
export const lastCall = signal("");

function timingOf({ kind }: Hop): { readonly delayMs: number; readonly durationMs: number } {
  if (kind !== "heartbeat" && kind !== "echo")
    return { delayMs: stageMs * callStages.indexOf(kind), durationMs: travelMs };
  // Half a step ahead, a dot never rests beneath a disc.
  return { delayMs: (kind === "echo" ? beatTravelMs : 0) - beatStepMs / 2, durationMs: beatTravelMs };
}

/** Each link carries one dot of a kind at a time, so no load makes the picture busier than that. */
export function LiveTraffic({ hub, seats }: Readonly<{ hub: Point; seats: ReadonlyMap<string, Point> }>) {
  const dots = useSignal<ReadonlyMap<string, Dot>>(new Map());
  const seen = useRef(0);
  const traffic = useMemo(() => new Traffic(), []);
  const layer = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const timer = setInterval(() => advanceBeats(layer.current), beatStepMs);
    return () => clearInterval(timer);
  }, []);
  const takeNews = (): void => {
    const entries = tailEntries();
    const ensemble = chosenEnsemble.value;
    const scope = {
      ensemble,
      leader: leaders.value.get(ensemble)?.node,
      members: members.value.get(ensemble) ?? [],
      nodes: new Set(nodeNames.value),
    };
    const now = performance.now();
    const started = new Map<string, Dot>();
    const news = entries.slice(entries.findLastIndex(({ serial }) => serial <= seen.current) + 1);
    for (const hop of news.flatMap((entry) => traffic.take(entry, scope))) {
      if (hop.kind === "request" && hop.label !== "witness") lastCall.value = hop.label;
      const link = `${hop.kind} ${hop.from} ${hop.to}`;
      // The entries that were there at the start are history.
      if (seen.current === 0 || started.has(link) || now < (dots.value.get(link)?.freeAtMs ?? 0)) continue;
      const { delayMs, durationMs } = timingOf(hop);
      // The next heartbeat waits for the echo, so that the two keep their order.
      const busyMs = hop.kind === "heartbeat" ? 2 * durationMs : durationMs;
      started.set(link, { ...hop, freeAtMs: now + delayMs + busyMs });
    }
    seen.current = entries.at(-1)?.serial ?? 0;
    if (started.size > 0) dots.value = new Map([...dots.value, ...started]);
  };
  useSignalEffect(() => {
    reads(version.value);
    untracked(takeNews);
  });
  const place = ({ x, y }: Point): string => `translate(${x}px, ${y}px)`;
  return (
    <div class="traffic" ref={layer} aria-hidden="true">
      {[...dots.value].map(([link, dot]) => {
        const from = seats.get(dot.from);
        const to = seats.get(dot.to);
        if (from === undefined || to === undefined) return null;
        const { delayMs, durationMs } = timingOf(dot);
        const style = {
          "--from": place(from),
          "--hub": place(hub),
          "--to": place(to),
          animationDuration: `${durationMs}ms`,
          animationDelay: `${delayMs}ms`,
        };
        return (
          <span key={`${link} ${dot.freeAtMs}`} class={dot.kind} data-traffic={link} style={style}>
            {dot.label.split(" ", 1)}
          </span>
        );
      })}
    </div>
  );
}
