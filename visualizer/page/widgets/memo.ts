/** Helpers for components that render again only when their inputs change. */
import { computed, type ReadonlySignal } from "@preact/signals";
import { Component, type ComponentChild, h } from "preact";
import { useMemo } from "preact/hooks";

export function memo<Props extends object>(paint: (props: Props) => ComponentChild) {
  return class Memo extends Component<Props> {
    override shouldComponentUpdate(next: Props): boolean {
      for (const name in next) if (next[name] !== (this.props as Props)[name]) return true;
      return false;
    }

    override render(): ComponentChild {
      // The wrapped function is a separate component, so that the signals which it reads still trigger its render.
      return h(paint, this.props);
    }
  };
}

/** A computed value of plain data that changes only when its content does. */
export function steady<T>(compute: () => T): ReadonlySignal<T> {
  const text = computed(() => JSON.stringify(compute()));
  return computed(() => JSON.parse(text.value) as T);
}

/** Renders the component again only when the result changes. `derive` may depend on signals and on `subject`. */
export function useDerived<T>(subject: unknown, derive: () => T): T {
  return useMemo(() => computed(derive), [subject]).value;
}
