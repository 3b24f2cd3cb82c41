/** "Cancel an actor" in docs/guides/ACTORS.md: what a deletion says, and what it leaves. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { sendTo } from "xstate";
import { maxJobs } from "#actors/storage/actor-record";
import { deleteActor } from "#actors/storage/operations";
import { currentEffect } from "#api/actors";
import { QuorateError } from "#common/errors";
import { useTestCluster } from "#test/support/test-cluster";
import {
  all,
  day,
  deferred,
  ensemble,
  gauge,
  machineOf,
  operatorOf,
  paying,
  processOf,
  started,
  until,
} from "../support.ts";

const cluster = useTestCluster(ensemble);

it("says whether the actor has existed", async () => {
  const { records, call } = operatorOf(await started(cluster(), machineOf({})));
  expect([await deleteActor(records, "a", call()), await deleteActor(records, "a", call())]).toEqual([true, false]);
});

const actions = { mail: (): void => undefined };
const mailing = { on: { MAIL: { actions: { type: "mail", params: "secret" } } } };

it("lists each pending action, stored event and message once, without its value", async () => {
  const child = machineOf(mailing, { actions });
  const moves = fc.array(fc.constantFrom("MAIL", "STORED"), { maxLength: 4 });
  const law = fc.asyncProperty(moves, fc.boolean(), async (types, hasChild) => {
    const family = { invoke: { id: "child", src: "child" }, entry: sendTo("child", { type: "MAIL", to: "secret" }) };
    const config = { ...mailing, after: { [day]: {} }, ...(hasChild && family) };
    const one = await started(cluster(), machineOf(config, { actions, actors: { child } }));
    for (const type of types.toSorted())
      await (type === "MAIL" ? one.actors.send("a", { type }) : operatorOf(one).post({ type, to: "secret" }));
    await Promise.all([one.actors.delete("a"), one.actors.delete("a")]);
    const drops = await all(one.actors.drops());
    // A send may have delivered the message, which has then become an action of the child.
    expect([drops.length, one.errors.length]).toEqual([1, 2].map(() => types.length + Number(hasChild)));
    expect(drops.filter(({ kind }) => kind === "event")).toHaveLength(types.filter((type) => type === "STORED").length);
    expect(JSON.stringify(await one.store.list({ prefix: `actors/${one.name}/drops/` }).toArray())).not.toMatch(
      "secret",
    );
    expect((await one.keys()).filter((key) => !key.startsWith("drops/"))).toEqual([]);
  });
  await fc.assert(law, { numRuns: 10, seed: 1 });
});

it.each(["actor", "child"])("lists a promise of the %s that has begun, although its worker dies", async (where) => {
  const began = deferred<string | undefined>();
  const direct = paying((args: { self: object }) => new Promise(() => began.resolve(currentEffect(args)?.id)));
  const dying = await started(cluster(), where === "child" ? paying(direct) : direct);
  dying.work();
  const effect = await began.promise;
  await cluster().kill(dying.client);
  const { actors } = await started(cluster(), where === "child" ? paying(direct) : direct, { name: dying.name });
  await actors.delete("a");
  expect(await all(actors.drops())).toMatchObject([{ actor: "a", kind: "promise", name: "charge", effect }]);
});

it.each([4, 250])("lists or counts the most actions that an actor can have, with names of %i bytes", async (bytes) => {
  const name = "m".repeat(bytes);
  const machine = machineOf({ entry: Array.from({ length: maxJobs }, () => name) });
  const index = (): string[] => Array.from({ length: 64 }, (_, n) => String(n));
  const { actors } = await processOf(cluster(), machine, { index });
  await actors.start("a");
  await actors.delete("a");
  expect([await actors.get("a"), await gauge(actors, "dropped")]).toEqual([undefined, maxJobs]);
});

it("succeeds on a full disk, and tells the error callback what it could not list", async () => {
  const one = await started(cluster(), machineOf({ entry: "mail" }, { actions }));
  one.intercept = (send, puts) => (puts.length === 0 ? send() : Promise.reject(new QuorateError("NO_SPACE", "full")));
  await one.actors.delete("a");
  await until(() => one.errors.length > 0);
  expect([await one.keys(), one.errors]).toMatchObject([[], [{ message: expect.stringMatching(/"mail".*too full/) }]]);
});
