/** The heading of a pane that shows one store, with the choice of that store. */
import { go } from "../state/route.ts";
import { store, stores } from "../state/selection.ts";
import { Choice } from "../widgets/widgets.tsx";

export function StoreHeading({ children }: { readonly children: string }) {
  return (
    <div class="buttons">
      <h2>{children}</h2>
      <Choice label="Ensemble" names={stores.value} chosen={store.value} choose={(group) => go({ group })} />
    </div>
  );
}
