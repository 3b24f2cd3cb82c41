import { expect, it } from "vitest";
import { candidacyDelayMs } from "#services/consensus/candidacy";

const members = ["a", "b", "c", "d"];
const yieldsTo = { from: "a", successor: "b", turnMs: 30 };

it.each([
  ["fast disks add no delay", { self: "c", turnMs: 0 }, 0],
  ["the first member has the first turn", { self: "a" }, 0],
  ["the third member waits for two turns", { self: "c" }, 200],
  ["each epoch moves a member one turn back", { self: "c", epoch: 5 }, 300],
  ["the last member then comes first", { self: "d", epoch: 5 }, 0],
  ["a peer outside the members counts as the first", { self: "x", epoch: 5 }, 100],
  ["a peer without members does not wait", { self: "a", members: [] }, 0],
  ["a named successor comes before the first rival", { self: "c", yieldsTo }, 30],
  ["neither the successor nor the former leader takes a rival's turn", { self: "d", yieldsTo }, 130],
  ["a leader that has handed over comes after all turns", { self: "a", noticeMs: 500, yieldsTo }, 900],
  ["a fraction is rounded up", { self: "b", turnMs: 0.5 }, 1],
])("%s", (_title, candidacy, delayMs) => {
  expect(candidacyDelayMs({ members, epoch: 4, turnMs: 100, ...candidacy })).toBe(delayMs);
});
