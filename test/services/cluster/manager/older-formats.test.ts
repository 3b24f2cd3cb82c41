/** Older versions require `backend` in each ensemble, in stored states and in messages: docs/internals/decisions/0022-features.md. */
import { expect, it } from "vitest";
import { newCluster } from "#protocol/cluster/cluster-state";
import { adminRequest } from "#protocol/messages";
import { decodeState, encodeState } from "#services/cluster/manager/state-codec";
import { fromTuple, toTuple } from "#transport/schema";

const state = newCluster("cluster1", [{ name: "n1", instance: "instance1" }]);

it("a stored state keeps the backend, and the options of an older version", () => {
  const older = new TextDecoder().decode(encodeState(state)).replace('"{}"', String.raw`"{\"x\":1}"`);
  expect(older).toContain(String.raw`"created":["n1"],"backend":"kv","options":"{\"x\":1}","deleted":false`);
  expect(new TextDecoder().decode(encodeState(decodeState(new TextEncoder().encode(older))))).toBe(older);
});

it("an admin request keeps the place of the backend", () => {
  const request = adminRequest(1, { command: "createEnsemble", ensemble: "a", add: ["n1"], options: "{}" }, 500);
  const wire = toTuple(request);
  expect(wire.slice(1)).toEqual([1, 4, "a", "", ["n1"], [], "kv", "{}", 500]);
  expect(fromTuple(wire.with(7, ""))).toEqual(request);
});
