/** Lets an index seem as large as no test could make it. */
import { vi } from "vitest";
import { Store } from "#services/storage/store";

/** Adds bytes to the rows that every store reports for an ensemble, so that `store` has `bytes` now. Later keys count on top. */
export function padIndex(store: Store, ensemble: string, bytes: number): void {
  const rowBytes = Reflect.get(Store.prototype, "rowBytes");
  const padding = bytes - store.rowBytes(ensemble);
  vi.spyOn(Store.prototype, "rowBytes").mockImplementation(function (this: Store, name) {
    return rowBytes.call(this, name) + (name === ensemble ? padding : 0);
  });
}
