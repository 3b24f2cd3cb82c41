/** The limits of a gateway. */
import assert from "node:assert/strict";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import type { Dispatcher } from "#gateway/dispatcher";
import { askDirectly, dispatcherOf, type Json, orThrow } from "#test/gateway/support";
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
  assert.equal((await ask("list", { prefix: "big/" })).entries.length, Math.floor(figure() / 500_000));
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
  const wait = (user: string): Promise<Json> => askAs(user, "changes", { prefix: "none", waitMs: 1 });
  const admitted = [times(figure(), () => wait("a")), wait("b"), askAs("a", "get", get)];
  await past(wait("a"));
  open();
  await at(Promise.all(admitted));
  await at(wait("a"));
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
