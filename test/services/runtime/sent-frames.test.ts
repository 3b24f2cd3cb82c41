/** A node remembers the messages of its latest frames. */
import { describe, expect, it } from "vitest";
import type { PeerMessage } from "#protocol/messages";
import { SentFrames } from "#services/runtime/sent-frames";

describe("sent frames", () => {
  const message = (req: number) => ({ type: "probe", ensemble: "demo", from: "a", to: "b", req }) as PeerMessage;
  it("returns a batch once for any of its frames, and keeps the last 32 batches", () => {
    const sent = new SentFrames();
    sent.add("b", 1, 3, [message(1)]);
    sent.add("c", 4, 1, [message(2)]);
    expect(sent.take("b", 4)).toEqual([]);
    expect(sent.take("c", 2)).toEqual([]);
    expect(sent.take("b", 3)).toEqual([message(1)]);
    expect(sent.take("b", 2)).toEqual([]);
    for (let frame = 5; frame < 5 + 32; frame += 1) sent.add("c", frame, 1, [message(frame)]);
    expect(sent.take("c", 4)).toEqual([]);
    expect(sent.take("c", 5)).toEqual([message(5)]);
  });
});
