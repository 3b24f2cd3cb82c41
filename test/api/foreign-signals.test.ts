/** Calls work with the signals of polyfills, and where `AbortSignal` is as small as in the jsdom of Jest 29. */
import { EventEmitter } from "node:events";
import fc from "fast-check";
import { beforeEach, expect, it, vi } from "vitest";
import { forwardAbort } from "#common/waits";
import { codeOf, patience, storeOf, useTestCluster } from "#test/support/test-cluster";
import { ensemble, machineOf, started } from "../actors/support.ts";

const cluster = useTestCluster(ensemble);

/** Like node-abort-controller, it ignores `once` and passes its emitter as `this`. It has no `reason` either. */
function polyfill(): { signal: AbortSignal; abort(): void; listeners(): number } {
  const events = new EventEmitter();
  const signal = {
    [Symbol.toStringTag]: "AbortSignal",
    aborted: false,
    addEventListener: events.on.bind(events),
    removeEventListener: events.off.bind(events),
  };
  const abort = (): void => {
    signal.aborted = true;
    events.emit("abort");
  };
  return { signal: signal as never, abort, listeners: () => events.listenerCount("abort") };
}

beforeEach(() => {
  const missing = (): never => expect.unreachable("jsdom 20 lacks this function");
  vi.spyOn(AbortSignal, "any").mockImplementation(missing);
  vi.spyOn(AbortSignal.prototype, "throwIfAborted").mockImplementation(missing);
});

it("an aborted wait for a lock is cancelled, and its work never runs", async () => {
  const holder = await (await storeOf(cluster(), ensemble)).acquire("job");
  const { signal, abort, listeners } = polyfill();
  const work = vi.fn();
  const waiting = codeOf((await storeOf(cluster(), ensemble)).lock("job", { signal }, work));
  await vi.waitUntil(listeners, patience);
  abort();
  await holder.release();
  expect(await waiting).toBe("CANCELLED");
  expect(work).not.toHaveBeenCalled();
  expect(listeners()).toBe(0);
});

it("a worker and the watch of an actor end with their signal", async () => {
  const { actors } = await started(cluster(), machineOf({}));
  const { signal, abort, listeners } = polyfill();
  const working = actors.work({ signal });
  for await (const { status } of actors.watch("a", { signal })) {
    expect(status).toBe("active");
    abort();
  }
  await working;
  expect(listeners()).toBe(0);
});

it("a keyspace has sessions, locks and mirrors", async () => {
  const client = await cluster().connect();
  await client.admin.ensureKeyspace("wide", { shards: 2 });
  const store = client.keyspace("wide");
  const { signal } = polyfill();
  const session = await store.session({ signal });
  await store.lock("job", { session, signal }, () => store.put("k", 1, { session, signal }));
  expect((await store.mirror({ prefix: "" }, { signal })).get("k")?.value).toBe(1);
});

it("an abort reaches exactly the controllers that still follow the signal, and leaves no listener", () => {
  fc.assert(
    fc.property(fc.array(fc.boolean()), fc.boolean(), (areFollowing, isEarly) => {
      const { signal, abort, listeners } = polyfill();
      if (isEarly) abort();
      const followers = areFollowing.map((isFollowing) => {
        const controller = new AbortController();
        const forget = forwardAbort([undefined, signal], controller);
        if (!isFollowing) forget();
        return controller.signal;
      });
      abort();
      expect(followers.map(({ aborted }) => aborted)).toEqual(areFollowing.map((one) => one || isEarly));
      expect(listeners()).toBe(0);
    }),
  );
});
