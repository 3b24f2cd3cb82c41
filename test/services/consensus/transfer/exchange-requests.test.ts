/** A large fetch travels in parts, and counts only when each part is answered with trust. */
import { expect, it } from "vitest";
import type { ExchangeAsk } from "#machines/exchange/types";
import type { ReplyBody } from "#protocol/messages";
import { ExchangeRequests } from "#services/consensus/transfer/exchange-requests";
import { objectBytes } from "#services/consensus/transfer/reply-bytes";
import { objectOf } from "#test/services/runtime/fakes";
import { VirtualClock } from "#test/support/virtual-clock";

const objectsOf = (keys: string, missing = "", text = "") => ({
  kind: "objects" as const,
  trusted: true,
  objects: keys.split("").map((key) => objectOf(key, 1, 1, text)),
  missing: missing.split(""),
});

/** Each letter is a key. A reply has room for two empty objects. */
function fetching(keys: string) {
  const clock = new VirtualClock();
  const sent: ExchangeAsk[] = [];
  const requests = new ExchangeRequests({
    clock,
    resendMs: () => 100,
    maxReplyBytes: () => 2 * objectBytes("k", 0),
    send: (one) => sent.push(one),
  });
  const request = (ask: object, to = ["b"]) => requests.ask({ to, req: 7, ask } as never);
  request({ type: "fetch", keys: keys.split("") });
  const reply = (part: number, body: ReplyBody, from = "b") => requests.reply(from, sent[part]!.req, body);
  const parts = () =>
    sent.map(({ ask }) => (ask.type === "fetch" ? ask.keys.join("") : ask.type === "tree" && ask.indices.length));
  return { clock, sent, request, reply, parts };
}

it("repeats the unanswered parts, ignores duplicates and strangers, and merges the replies", async () => {
  const { clock, reply, parts } = fetching("wxyz");
  expect([reply(0, objectsOf("w", "x")), reply(0, objectsOf("wx")), reply(1, objectsOf("yz"), "c")]).toEqual([
    null,
    null,
    null,
  ]);
  await clock.advance(100);
  expect(parts()).toEqual(["wx", "yz", "yz"]);
  expect([reply(1, objectsOf("yz")), clock.armed]).toEqual([{ req: 7, body: objectsOf("wyz", "x") }, 0]);
});

it.each<ReplyBody>([
  { kind: "nack", reason: "state" },
  { ...objectsOf("yz"), trusted: false },
])("passes on a refused or untrusted part at once (%#)", (body) => {
  expect(fetching("wxyz").reply(1, body)).toEqual({ req: 7, body });
});

it("sends at most eight parts, and sizes them by the last values", () => {
  expect(fetching("abcdefghijklmnopqrst").parts()).toHaveLength(8);
  const { request, reply, parts } = fetching("wx");
  reply(0, objectsOf("wx", "", "long".repeat(500)));
  request({ type: "fetch", keys: ["y", "z"] });
  expect(parts()).toEqual(["wx", "y", "z"]);
});

it.each([
  [92, 6],
  [5000, 1],
])("after a page of %i bytes, asks for %i of that level", (bytes, count) => {
  const { request, reply, parts } = fetching("");
  const indices = [0, 1, 2, 3, 4, 5, 6, 7];
  request({ type: "tree", level: 1, indices });
  reply(0, { kind: "pages", pages: [new Uint8Array(bytes)] });
  for (const level of [1, 2]) request({ type: "tree", level, indices });
  expect(parts()).toEqual([2, count, 2]);
});

it("drops a request for the next, and repeats that only to silent members", async () => {
  const { clock, sent, request, reply } = fetching("w");
  request({ type: "exchange" }, ["b", "c"]);
  reply(1, { kind: "nack", reason: "state" });
  await clock.advance(100);
  expect(sent.map(({ to }) => to.join(""))).toEqual(["b", "bc", "c"]);
});

it.each([
  ["a slow reply", objectsOf("w"), true],
  ["no reply", null, true],
  ["a slow refusal", { kind: "nack", reason: "state" }, false],
] as const)("after %s, asks for fewer keys only if the link may be full", async (_, body, isCut) => {
  const { clock, sent, request, reply, parts } = fetching("w");
  reply(0, objectsOf("w"));
  for (let round = 0; round < 4; round += 1) {
    request({ type: "fetch", keys: ["w"] });
    await clock.advance(3000);
    if (body !== null) reply(0, body);
  }
  sent.length = 0;
  request({ type: "fetch", keys: "stuvwxyz".split("") });
  expect(parts().join("").length < 8).toBe(isCut);
});
