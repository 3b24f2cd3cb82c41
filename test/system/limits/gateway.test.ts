// @module-tag slow
/** The limits of a gateway. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import type { Dispatcher } from "#gateway/dispatcher";
import { PageSlots } from "#gateway/page-slots";
import { UnsentReplies } from "#gateway/unsent-replies";
import { Waits } from "#gateway/waits";
import { askDirectly, dispatcherOf, type Json, orThrow } from "#test/gateway/support";
import { ManualClock } from "#test/support/manual-clock";
import { useTestCluster } from "#test/support/test-cluster";
import { ApiSubjects } from "#transport/api-subjects";
import { limit } from "./rows.ts";

const cluster = useTestCluster("demo");
const get = '{"ensemble":"demo","key":"k"}';

let gateway: Dispatcher;
beforeAll(() => void (gateway = dispatcherOf(() => cluster().connect())));
afterAll(() => gateway.stop());
const ask = (call: string, fields: object | string): Promise<Json> =>
  orThrow(askDirectly(gateway, "demo", "any", 2 ** 26)(call, fields));

limit("request or reply of the gateway", async ({ figure, at, past }) => {
  await at(ask("get", get.padEnd(figure())));
  await past(ask("get", get.padEnd(figure() + 1)));
  for (let count = 0; count < 9; count += 1) await ask("put", { key: `big/${count}`, value: "x".repeat(500_000) });
  assert.equal((await ask("list", { prefix: "big/" })).entries.length, Math.floor(figure(1) / 500_000));
  assert.equal((await ask("list", { prefix: "big/", maxReplyBytes: 600_000 })).entries.length, 1);
});

limit("levels of JSON in a request", async ({ figure, at, past }) => {
  // The content of this tag is ignored, so the limit of a value does not apply.
  const put = (levels: number): Promise<Json> => {
    const value = `{"$undefined":${"[".repeat(levels - 2)}${"]".repeat(levels - 2)}}`;
    return ask("put", `{"ensemble":"demo","key":"k","type":"tagged","value":${value}}`);
  };
  await at(put(figure()));
  await past(put(figure() + 1));
});

limit("number in a request", async ({ figure, at, past }) => {
  const put = (length: number): Promise<Json> =>
    ask("put", `{"ensemble":"demo","key":"k","value":${"1.".padEnd(length, "0")}}`);
  await at(put(figure()));
  await past(put(figure() + 1));
});

limit("`waitMs` and `timeoutMs` of a request", async ({ figure, at, past }) => {
  for (const field of ["waitMs", "timeoutMs"]) {
    await at(ask("changes", { prefix: "none", [field]: figure() }));
    await past(ask("changes", { prefix: "none", [field]: figure() + 1 }));
  }
});

limit("`limit` of the call `list`", async ({ figure, at, past }) => {
  await at(ask("list", { prefix: "none", limit: figure() }));
  await past(ask("list", { prefix: "none", limit: figure() + 1 }));
});

limit("reply subject", async ({ figure, at }) => {
  const isAnswered = (length: number): boolean => new ApiSubjects("demo").isInbox("any", "_INBOX.".padEnd(length, "x"));
  await at(() => assert.deepEqual([isAnswered(figure()), isAnswered(figure() + 1)], [true, false]));
});

/** Returns a gateway whose calls stay in progress until `open`, because its clients connect only then. */
function gatedGateway() {
  let open!: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  const gated = dispatcherOf(() => opened.then(() => cluster().connect()));
  onTestFinished(() => gated.stop());
  const askAs = (user: string, call: string, fields: object | string): Promise<Json> =>
    orThrow(askDirectly(gated, "demo", user)(call, fields));
  return { askAs, open };
}
const times = (count: number, call: (at: number) => Promise<Json>): Promise<unknown> =>
  Promise.all(Array.from({ length: count }, (_, at) => call(at)));

limit("calls with `waitMs` of one user", async ({ figure, at, past }) => {
  const { askAs, open } = gatedGateway();
  open();
  const claim = { name: "job", ttlMs: 600_000, waitMs: 300_000 };
  const { lock } = await askAs("a", "acquire", claim);
  const large = JSON.stringify({ ensemble: "demo", ...claim }).padEnd(figure(1) / 4);
  const [oldest, ...others] = [0, 1, 2, 3, 4].map(() => askAs("a", "acquire", large));
  await past(oldest as Promise<Json>);
  await askAs("a", "release", { lock });
  await at(Promise.any(others));

  const clock = new ManualClock(0, 0);
  const waits = new Waits(clock);
  const ended: number[] = [];
  const wait = (index: number): void =>
    void waits.run(index !== 7, 1, new AbortController().signal, async (signal) => {
      signal.addEventListener("abort", () => ended.push(index));
      await once(signal, "abort");
    });
  for (let index = 0; index <= figure(); index += 1) wait(index);
  clock.fireAfter(1000);
  assert.deepEqual(ended, [7], "one wait ends, and a poll before any claim");
});

limit("pages in progress at a gateway", async ({ figure, at, past }) => {
  const slots = new PageSlots(systemClock);
  const take = (user: string, store: string, ms = 0): Promise<() => void> =>
    slots.take(user, store, systemClock.now() + ms);
  const free = await take("a", "s");
  await at(times(figure() - 1, () => take("a", "s")));
  await past(take("a", "s"));
  await at(times(figure(1) - figure(), (store) => take("a", `s${store}`)));
  await past(take("a", "other"), figure(1));
  await at(times(figure(2) - figure(1), (user) => take(`u${user}`, "s")));
  await past(take("late", "s"), figure(2));
  const waiting = take("late", "s", 60_000);
  free();
  await at(waiting);
  // A call that waits for a change holds no slot.
  const { cursor } = await ask("changes", { prefix: "slot" });
  const polls = times(figure(), () => ask("changes", { prefix: "slot", cursor, waitMs: 300_000 }));
  await at(times(2 * figure(), () => ask("list", { prefix: "slot" })));
  await ask("put", { key: "slot", value: 1 });
  await at(polls);
});

limit("unsent replies of a gateway", async ({ figure, at, past }) => {
  let flush!: () => void;
  const flushed = new Promise<void>((resolve) => (flush = resolve));
  const unsent = new UnsentReplies(() => flushed);
  const body = "{}".padEnd(2 ** 20);
  const send = (call = "get"): Promise<Json> => orThrow(JSON.parse(unsent.send(call, { body }, () => undefined).body));
  await at(times(figure() / body.length, () => send()));
  await past(send());
  await at(send("commit"));
  flush();
  await at(flushed.then(() => send()));
});

limit("requests in progress at a gateway", async ({ figure, at, past }) => {
  const { askAs, open } = gatedGateway();
  const mebibyte = Buffer.from(get.padEnd(2 ** 20 - figure(2)));
  const fill = (user: string): Promise<unknown> => times(figure() / 2 ** 20, () => askAs(user, "get", mebibyte));
  const first = fill("u");
  await past(askAs("u", "get", get));
  const others = times(figure(1) / figure() - 1, (user) => fill(`u${user}`));
  await past(askAs("late", "get", get), figure(1));
  open();
  await at(Promise.all([first, others]));
  await at(askAs("u", "get", get));
});

limit("users with calls in progress", async ({ figure, at, past }) => {
  const { askAs, open } = gatedGateway();
  const admitted = times(figure(), (user) => askAs(`u${user}`, "get", get));
  await past(askAs("late", "get", get));
  open();
  await at(admitted);
  await at(askAs("late", "get", get));
  await at(askAs("u0", "get", get));
});
