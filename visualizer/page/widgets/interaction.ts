/** The rules of the mouse and the keyboard that hold in every pane. */

const elementOf = ({ target }: Event): Element => (target instanceof Element ? target : document.body);

/** A double click or a held key is one action, because the first can put another button into the same place. */
function dropRepetition(event: Event): void {
  if (elementOf(event).closest("label, summary, [data-repeats]") !== null) return;
  event.preventDefault();
  event.stopPropagation();
}

addEventListener("click", (event) => event.detail > 1 && dropRepetition(event), true);
addEventListener("keydown", (event) => event.repeat && event.key === "Enter" && dropRepetition(event), true);

// A list with `data-list` takes one Tab, and the arrow keys move within it.
addEventListener("keydown", (event) => {
  const list = elementOf(event).closest("[data-list]");
  if (list === null || event.defaultPrevented) return;
  const stops = [...list.querySelectorAll<HTMLElement>("button, summary, [tabindex='0']")];
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  // The browser then moves on from the end of the list.
  if (event.key === "Tab" && event.target !== list) stops.at(event.shiftKey ? 0 : -1)?.focus({ preventScroll: true });
  if (step === undefined) return;
  event.preventDefault();
  stops[stops.indexOf(event.target as HTMLElement) + step]?.focus();
});

/** The focused element, followed by its ancestors. */
let focused: readonly EventTarget[] = [];
addEventListener("focusin", (event) => (focused = event.composedPath()));
addEventListener("pointerdown", (event) => (focused = event.composedPath()));

// If a control vanishes, the focus stays at its place. It goes to no other button, which the next key would press.
new MutationObserver(() => {
  const [control, ...around] = focused as HTMLElement[];
  if (control?.isConnected !== false || document.activeElement !== document.body) return;
  const place = around.find((one) => one.isConnected && one.matches?.("section, main"));
  focused = [];
  if (place === undefined) return;
  // A negative index would make Tab skip all controls of a pane in the side column.
  place.tabIndex = 0;
  place.addEventListener("blur", () => place.removeAttribute("tabindex"), { once: true });
  place.focus({ preventScroll: true });
}).observe(document.body, { childList: true, subtree: true });
