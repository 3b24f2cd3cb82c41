/** Keyv's own test suite over an ensemble. */
import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import Keyv from "keyv";
import * as vitest from "vitest";
import { KeyvQuorate } from "#api/keyv";
import type { EnsembleClient } from "#machines/protocol/public-types";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { clientOf, ended, serving } from "../locks/clients.ts";

const shared = useTestCluster("cache");
let store: EnsembleClient;

vitest.beforeAll(async () => {
  store = await storeOf(shared(), "cache");
});

const made = (): KeyvQuorate => new KeyvQuorate(store);

keyvTestSuite(vitest as never, Keyv, made as never);
keyvIteratorTests(vitest as never, Keyv, made as never);

vitest.test("entries expire in the ensemble, too", async () => {
  const cluster = await serving();
  const { store: other } = clientOf(cluster, "b");
  const keyv = new Keyv({ store: new KeyvQuorate(other), namespace: "codes" });
  await ended(cluster, keyv.set("alice", 4711, 1000));
  vitest.expect((await ended(cluster, other.get("codes:alice")))?.expiresInMs).toBeLessThanOrEqual(1010);
  await cluster.clock.advance(1500);
  vitest.expect(await ended(cluster, other.get("codes:alice"))).toBeUndefined();
});

vitest.test("a client in the place of an ensemble is refused", () => {
  vitest.expect(() => new KeyvQuorate({ ensemble: () => store } as never)).toThrow("takes an ensemble");
});
