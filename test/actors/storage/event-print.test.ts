/** A used `once` takes the same event again, and refuses every other one. */
import { isDeepStrictEqual } from "node:util";
import fc from "fast-check";
import { expect, it } from "vitest";
import { assign } from "xstate";
import { eventPrintOf } from "#actors/storage/event-print";
import { post } from "#actors/storage/operations";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { ensemble, machineOf, operatorOf, processOf, started } from "../support.ts";

const cluster = useTestCluster(ensemble);
const leaf = fc.constantFrom<unknown>(0, 1, "1", "", null, true, 1n, new Date(1), new Date(2), Buffer.of(1));
const { value } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 6 },
    leaf,
    fc.array(tie("value"), { maxLength: 2 }),
    fc.dictionary(fc.constantFrom("a", "b", "$quorate"), tie("value"), { noNullPrototype: true }),
    tie("value").map(
      (inner) =>
        new Map<string, unknown>([
          ["k", inner],
          ["l", 1],
        ]),
    ),
  ),
}));

function reversed(part: unknown): unknown {
  if (Array.isArray(part)) return part.map(reversed);
  if (part instanceof Map)
    return new Map(Array.from(part, ([key, inner]) => [key, reversed(inner)] as const).reverse());
  if (Object.prototype.toString.call(part) !== "[object Object]") return part;
  const fields = Object.entries(part as object).map(([name, inner]) => [name, reversed(inner)]);
  return { none: undefined, ...Object.fromEntries(fields.reverse()) };
}

it("two events have one fingerprint exactly if they are equal, at any depth and in any order of fields", () => {
  const nested = (inner: unknown, depth: number): unknown => (depth === 0 ? inner : { at: [nested(inner, depth - 1)] });
  fc.assert(
    fc.property(value, value, fc.nat(40), (a, b, depth) => {
      const [one, other] = [nested(a, depth), nested(b, depth)];
      expect(eventPrintOf(reversed(one))).toBe(eventPrintOf(one));
      expect(eventPrintOf(one) === eventPrintOf(other)).toBe(isDeepStrictEqual(a, b));
    }),
    { numRuns: 500 },
  );
});

const add = assign({ sum: ({ context, event }) => (context["sum"] as number) + (event["cents"] as number) });
const machine = machineOf({ context: { sum: 0 }, on: { PAY: { actions: add } } });

it("send and a stored event refuse another event, also with the longest names", async () => {
  const one = await processOf(cluster(), machine, { name: "%".repeat(64) });
  const [id, options] = ["%".repeat(256), { once: "x".repeat(256) }];
  const { records, call } = operatorOf(one);
  await one.actors.start(id);
  await one.actors.send(id, { type: "PAY", cents: 5 }, options);
  expect(await post(records, "%25".repeat(256), { cents: 5, type: "PAY" }, call(), options)).toBe(false);
  for (const event of [{ type: "PAY", cents: 50 }, { type: "CANCEL" }]) {
    expect(await codeOf(one.actors.send(id, event, options))).toBe("INVALID_ARGUMENT");
    await expect(post(records, "%25".repeat(256), event, call(), options)).rejects.toThrow(
      /first.*was applied.*a repeat must be equal/,
    );
  }
  expect((await one.actors.send(id, { cents: 5, type: "PAY" }, options)).context).toEqual({ sum: 5 });
});

it("a receipt without a fingerprint, as of release 0.9, takes the repeat", async () => {
  const one = await started(cluster(), machine);
  const send = () => one.actors.send("a", { type: "PAY", cents: 5 }, { once: "1" });
  await send();
  expect(await one.store.clear({ prefix: `actors/${one.name}/sent/` })).toBe(1);
  expect((await send()).context).toEqual({ sum: 5 });
});

it("an unknown outcome names the actor and the remedy", async () => {
  const one = await started(cluster(), machine);
  const send = (timeoutMs?: number) => one.actors.send("a", { type: "PAY", cents: 5 }, { once: "1", timeoutMs });
  cluster().loseNextReply(one.client);
  await expect(send(2000)).rejects.toMatchObject({
    code: "UNKNOWN_OUTCOME",
    message: 'the change of the actor "a" may have been stored, or may be later: repeat the call with the same once',
  });
  expect((await send()).context).toEqual({ sum: 5 });
  expect(await one.actors.list().toArray()).toMatchObject([{ id: "a", snapshot: { context: { sum: 5 } } }]);
});
