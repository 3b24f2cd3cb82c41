/** Stately's client under React's StrictMode. Source: docs/guides/INSPECTOR.md, "Beside Stately's inspector". */
import { expect, it } from "vitest";
import { cutJson, toPlain } from "#visualizer/application/plain-data";
import { StatelyClient } from "#visualizer/application/stately-client";

it("follows an actor that is stopped and started again", () => {
  const steps: unknown[] = [];
  const client = new StatelyClient((frame) => {
    for (const { kind, after, data } of frame.type === "records" ? frame.records : [])
      if (kind === "step") steps.push([...after, data["@status"]]);
  }, expect.unreachable);
  const definition = JSON.stringify({
    id: "lamp",
    initial: "dark",
    states: { dark: { on: { press: "lit" } }, lit: {} },
  });
  client.receive({ type: "@xstate.actor", sessionId: "x", definition, snapshot: { value: "dark" } }, 0);
  for (const [type, status, value] of [
    ["xstate.stop", "stopped", "dark"],
    ["xstate.init", "active", "dark"],
    ["press", "active", "lit"],
  ])
    client.receive({ type: "@xstate.snapshot", sessionId: "x", event: { type }, snapshot: { status, value } }, 0);
  expect(steps).toEqual([
    ["dark", "stopped"],
    ["dark", undefined],
    ["lit", undefined],
  ]);
});

const table = Object.fromEntries(Array.from({ length: 50 }, (_, n) => [`row${n}`, "x".repeat(450)]));

it.each([
  ["has the field names of an actor", { sessionId: "s1", send: "daily", inner: { sessionId: "s2", send: true } }],
  ["is larger than an observer would send", table],
])("shows a context whole that %s", (_, context) => {
  const contexts: unknown[] = [];
  const client = new StatelyClient((frame) => {
    if (frame.type === "records") contexts.push(frame.records[0]?.context);
  }, expect.unreachable);
  client.receive({ type: "@xstate.actor", sessionId: "x", definition: "{}", snapshot: { context } }, 0);
  expect(contexts).toEqual([context]);
});

it("cuts a value as an observer does, while that has room for it", () => {
  const deep = { a: { b: { c: { d: { e: { f: { g: { h: 1 } } } } } } } };
  const wide = Object.fromEntries(Array.from({ length: 201 }, (_, n) => [n, n]));
  const value = { deep, wide, list: Array.from({ length: 51 }, (_, n) => n), text: "x".repeat(501) };
  expect(cutJson(value)).toEqual(toPlain(value));
  expect(cutJson(value)).not.toEqual(value);
});
