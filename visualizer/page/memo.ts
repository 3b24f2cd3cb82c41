/** Components that are painted again only when something changed. */
import { computed, type ReadonlySignal } from "@preact/signals";
import { Component, type ComponentChild, h } from "preact";

export function memo<Props extends object>(paint: (props: Props) => ComponentChild) {
  return class Memo extends Component<Props> {
    override shouldComponentUpdate(next: Props): boolean {
      const before: Record<string, unknown> = { ...this.props };
      return Object.entries(next).some(([name, value]) => name !== "children" && before[name] !== value);
    }

    override render(): ComponentChild {
      // A component of its own, so that the signals which it reads still paint it again.
      return h(paint, this.props);
    }
  };
}

/** A computed value of plain data that changes only when its content does. */
export function steady<T>(compute: () => T): ReadonlySignal<T> {
  const text = computed(() => JSON.stringify(compute()));
  return computed(() => JSON.parse(text.value) as T);
}
