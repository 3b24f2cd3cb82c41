/** Says why an ensemble does not serve, as far as the traces tell. */
import { knowledge } from "../state/model.ts";
import { useDerived } from "../widgets/memo.ts";

export function Outage({ ensemble }: { readonly ensemble: string }) {
  const text = useDerived(ensemble, () => knowledge.value.outage(ensemble));
  return text === undefined ? null : (
    <p class="problem" data-outage>
      {text}
    </p>
  );
}
