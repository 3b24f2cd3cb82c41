/** Users store cursors, so each format stays as it is. Source: GUARANTEES.md, "Cursors and `reset`". */
import { expect, it } from "vitest";
import { rangeOf } from "#services/features/lists/client/selector";
import {
  FeedCursors,
  firstKeyspaceCursor,
  keyspaceFeedCursor,
  keyspaceFeedPlace,
  splitKeyspaceCursor,
  WatchCursors,
} from "#services/features/watches/client/cursors";

const range = rangeOf({ prefix: "s/" });
const feedCursor = "WyIxLWFiYyIsNywicy9hIl0.1q8ph2b";

it("keeps the format of a watch", () => {
  const cursors = new WatchCursors("main", range);
  expect(cursors.at(null)).toBe(".0.1.1749797532");
  expect(cursors.placeOf("1-mypim1f3.1.3.2616016384")).toEqual({ history: "1-mypim1f3", position: 1 });
});

it("keeps the format of a keyspace's watch", () => {
  const stored = "2~1-abc.0.2.835183274~1-abc.1.2.4198202126";
  expect(firstKeyspaceCursor("shop", range)).toBe("0~.0.1.2683370056");
  expect(splitKeyspaceCursor(stored, "shop", range)).toEqual(stored.split("~").slice(1));
});

it("keeps the format of a change feed", () => {
  const [cursors, place] = [new FeedCursors("main", "s/"), { history: "1-abc", position: 7, after: "s/a" }];
  expect([cursors.at(place), cursors.placeOf(feedCursor)]).toEqual([feedCursor, place]);
});

it("keeps the format of a keyspace's change feed", () => {
  const [stored, place] = [`1~!${feedCursor}~~18s7qsf`, { turn: 1, parts: [`!${feedCursor}`, ""] }];
  expect([keyspaceFeedCursor(place), keyspaceFeedPlace(stored)]).toEqual([stored, place]);
});
