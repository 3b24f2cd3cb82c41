/** Shows how far a replica is behind its leader. */
import { signal } from "@preact/signals";
import type { NodeLag } from "../../cluster/health-view.ts";
import { groupOf, placeOf } from "../../history/active-state.ts";
import type { ActorNow } from "../../history/stream.ts";
import { steady } from "../widgets/memo.ts";
import { durationText } from "../widgets/text.ts";

/** A shorter lag is normal under load. `quorate cluster status` has the same threshold. */
const notableMs = 1000;

/** The lag by ensemble, from the last survey of health. It is empty while the page shows the past. */
export const lags = signal<ReadonlyMap<string, readonly NodeLag[]>>(new Map());

/** The notable lags alone, so that a large grid is not drawn again for each survey. */
const notable = steady(() =>
  Object.fromEntries(
    [...lags.value].flatMap(([ensemble, own]) =>
      own.filter(({ ms }) => ms >= notableMs).map(({ node, ms }) => [`${ensemble}/${node}`, ms]),
    ),
  ),
);

/** Returns a text such as `lag 12 s` for the slowest of these replicas, or undefined if none has a notable lag. */
export function behindText(replicas: readonly ActorNow[]): string | undefined {
  const peers = replicas.filter(({ machine }) => machine === "peer");
  const ms = Math.max(0, ...peers.map(({ actor, node }) => notable.value[`${groupOf(actor)}/${node}`] ?? 0));
  return ms === 0 ? undefined : `lag ${durationText(ms)}`;
}

export function Lag({ replica: { actor, node, at } }: { readonly replica: ActorNow }) {
  const known = lags.value.get(groupOf(actor));
  const lag = known?.find((one) => one.node === node);
  let text = "";
  if (lag !== undefined) text = `lag ${durationText(lag.ms)}`;
  // A leader counts only its own writes, so a follower without lag can still lack older ones.
  else if (known !== undefined && placeOf(at) === "following")
    text = at.includes("following.tree.ready") ? "no lag" : "copying";
  return (
    <span class="cell-facts lag" title={lag && `Unconfirmed writes: ${lag.writes}`}>
      {text}
    </span>
  );
}
