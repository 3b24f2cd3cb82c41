/** Explanations that appear on hover and on focus. One element shows them all, because panes would clip their own. */
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { pointAt } from "./pointed.ts";

const shown = signal<{ readonly text: string; readonly anchor: DOMRect } | null>(null);
const margin = 8;

const hide = (): void => void (shown.value = null);
addEventListener("keydown", ({ key }) => key === "Escape" && hide());
addEventListener("wheel", hide, { passive: true });

/** Returns the attributes of an element that has this explanation. */
export function useTip(text: string) {
  useLayoutEffect(() => () => void (shown.peek()?.text === text && hide()), [text]);
  // The pointer also ends a tip that the focus has opened, which would otherwise cover the page until the next click.
  const show = (event: Event): void =>
    pointAt(shown, { text, anchor: (event.currentTarget as Element).getBoundingClientRect() }, event);
  return {
    tabIndex: 0,
    "aria-description": text,
    onPointerEnter: show,
    onFocus: show,
    onPointerLeave: hide,
    onBlur: hide,
  };
}

export function Tooltip() {
  if (shown.value === null) return null;
  const { text, anchor } = shown.value;
  const place = (tip: HTMLElement | null): void => {
    if (tip === null) return;
    const { offsetWidth: width, offsetHeight: height } = tip;
    const left = Math.min(anchor.x + (anchor.width - width) / 2, document.body.clientWidth - width - margin);
    const above = anchor.top - height - margin;
    tip.style.translate = `${Math.max(margin, left)}px ${above > 0 ? above : anchor.bottom + margin}px`;
  };
  // Screen readers get the text from the element that it describes.
  return (
    <p class="tip" aria-hidden="true" ref={place}>
      {text}
    </p>
  );
}

const meanings = {
  ensemble: "An ensemble is a set of keys with its own replicas, which elect their own leader.",
  epoch: "An epoch is one leader's term. Each election raises it, and replicas ignore leaders of older epochs.",
  sequence: "A fact is a leader's record of the ensemble, and the sequence orders the facts of one epoch.",
  leader: "The leader has committed this fact.",
  views: "A view lists the members, and during a change each view needs a majority.",
  pending: "A pending view is a proposed change of members.",
  lease: "While a leader's lease runs, no other can be elected.",
  trusted: "A trusted peer has all that it has ever acknowledged.",
  tree: "The root of the Merkle tree is a hash of all objects, so equal roots mean equal copies.",
  branches: "An exchange follows only the branches whose hashes differ, and fetches their keys.",
  root: "root is the cluster's own ensemble. It stores which nodes and ensembles there are, and none of your keys.",
  quorum: "A quorum is the number of votes that a decision needs. In an ensemble it is a majority of the members.",
};

export function Term({
  name,
  children = name,
}: Readonly<{ name: keyof typeof meanings; children?: ComponentChildren }>) {
  return (
    <span class="term" data-term={name} {...useTip(meanings[name])}>
      {children}
    </span>
  );
}

export function EnsembleName({ name }: { readonly name: string }) {
  return name === "root" ? <Term name={name} /> : <>{name}</>;
}
