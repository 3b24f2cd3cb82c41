/** What the page calls actors. Source: docs/reference/INSPECTOR_PAGE.md, "The names of actors". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { ActorNames, shortName } from "#visualizer/application/actor-names";
import { parseFilter } from "#visualizer/history/filter";
import { LineText } from "#visualizer/history/line-text";
import { Script } from "../entries.ts";

const key = fc
  .tuple(
    fc.constantFrom("", "room", "the conference room ", "x:"),
    fc.nat(12),
    fc.constantFrom("", "-with-a-long-ending"),
  )
  .map((parts) => parts.join(""));
const paths = fc
  .array(fc.array(key, { minLength: 1, maxLength: 3 }), { minLength: 1 })
  .map((drawn) => [...new Set(drawn.flatMap((keys) => keys.map((_, at) => keys.slice(0, at + 1).join("/"))))]);

it("no two actors have the same badge", () => {
  fc.assert(
    fc.property(paths, (all) => {
      const names = new ActorNames(all.map((path) => `cart:${path}`));
      expect(new Set(all.map((path) => names.badgeOf(path))).size).toBe(all.length);
    }),
    { numRuns: 300 },
  );
});

it("the filter takes each name that the page shows, and the id", () => {
  fc.assert(
    fc.property(paths, (all) => {
      const names = new ActorNames(all.map((path) => `cart:${path}`));
      const path = all.at(-1)!;
      const entry = new Script().record("app", { actor: `cart:${path}` });
      const finds = (text: string) => parseFilter(text, new LineText([], names))(entry);
      const own = names.partsOf(path).at(-1)!;
      for (const name of [own, shortName(own), names.fullName(path), names.badgeOf(path), path, `cart:${path}`])
        expect([name, finds(`actor:${name}`), finds(`actor:"${name}"`)]).toEqual([name, true, true]);
      expect([finds(`actor:"${own}0"`), finds(`-actor:"${own}"`)]).toEqual([false, false]);
    }),
  );
});

it("an actor without an id is named after its machine, also as an ancestor", () => {
  const names = new ActorNames(["shop:shop", "cart:shop/x:1", "item:shop/x:1/x:4", "mail:shop/undefined-2"]);
  expect(names.fullName("shop/x:1/x:4")).toBe("shop/cart#1/item#4");
  expect(names.badgeOf("shop/undefined-2")).toBe("mail-2");
});
