/** A transaction reads and writes keys of other types than its ensemble's. */
import { expect, expectTypeOf, it } from "vitest";
import type { Entry } from "#services/types/public-types";
import { storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("demo");

it("takes the type of one key as an argument, and never infers it", async () => {
  const store = await storeOf<number>(cluster(), "demo");
  const read = await store.transaction(async (tx) => {
    tx.put<string>("name", "ann");
    tx.put("count", 1);
    // @ts-expect-error -- Without a type argument, the value has the ensemble's type.
    tx.put("other", "text");
    expectTypeOf(await Promise.all(["count"].map((key) => tx.get(key)))).toEqualTypeOf<(Entry<number> | undefined)[]>();
    const [count] = await tx.getMany(["count"]);
    return [(await tx.get<string>("name"))?.value.toUpperCase(), count?.value.toFixed()];
  });
  expect(read).toEqual(["ANN", "1"]);
});
