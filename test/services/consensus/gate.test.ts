/** The data plane's view of a peer's chart. PROTOCOL R3. */
import { expect, it } from "vitest";
import { closedGate, gateOf, hasMoved } from "#services/consensus/gate";

const snapshotOf = ({ value = "following", epoch = 6, leader = "b", trusted = true }) => ({
  value,
  context: { promised: { epoch, candidate: leader }, leader, trusted },
  hasTag: () => false,
});
const gate = gateOf(closedGate, snapshotOf({}));

it.each([{ epoch: 7 }, { leader: "c" }, { trusted: false }])("takes over %j within one state", (change) => {
  expect(gateOf(gate, snapshotOf(change))).toEqual({ ...gate, ...change });
  expect(gateOf(gate, snapshotOf({}))).toBe(gate);
});

it("lets nobody read a peer whose data is unchecked", () => {
  expect(
    ["setup", "repair", "stopped", "probe"].filter((value) => gateOf(gate, snapshotOf({ value })).readable),
  ).toEqual(["probe"]);
});

it("has moved with the state, the leader, the epoch or the service", () => {
  const changes = [{ state: "probe" }, { leader: "c" }, { epoch: 7 }, { serving: true }, { trusted: false }];
  expect(changes.map((change) => hasMoved(gate, { ...gate, ...change }))).toEqual([true, true, true, true, false]);
});
