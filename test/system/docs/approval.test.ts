/** Runs the example in docs/examples/approval. */
import { expect, it, onTestFinished } from "vitest";
import { all, day, ensemble, operatorOf, untilIdle } from "#test/actors/support";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { decide, openDocuments, waitingFor } from "../../../docs/examples/approval/approval.ts";

const cluster = useTestCluster(ensemble);

/** Submits the document "a" to Ann and Bob, for a week. A worker runs only during `workOff`. */
async function submit() {
  const client = await cluster().connect();
  onTestFinished(() => client.close());
  const kind = { store: client.ensemble(ensemble), name: "document" };
  await kind.store.clear({ prefix: "actors/document/" });
  const [mails, errors]: [string[], unknown[]] = [[], []];
  const documents = openDocuments(async (reviewer, effect) => void mails.push(`${reviewer}: ${effect?.actor}`), {
    store: kind.store,
    onError: (error) => errors.push(error),
  });
  const workOff = async (ms = 0): Promise<void> => {
    const stop = new AbortController();
    const working = documents.work({ signal: stop.signal });
    await cluster().advance(ms);
    await untilIdle(kind).finally(() => stop.abort());
    await working;
  };
  const dueAt = operatorOf(kind).records.clock.wall() + 7 * day;
  await documents.start("a", { input: { reviewers: ["ann", "bob"], dueAt } });
  await workOff();
  return { documents, mails, errors, dueAt, workOff };
}

it("an approval before the deadline counts after an outage, and the log has the times of the decisions", async () => {
  const { documents, mails, errors, workOff } = await submit();
  await decide(documents, "a", { reviewer: "ann", approves: true });
  await workOff(6.5 * day);
  await decide(documents, "a", { reviewer: "bob", approves: true });
  await cluster().advance(day);
  expect(await codeOf(decide(documents, "a", { reviewer: "eve", approves: false }))).toBe("ACTOR_FINISHED");
  await workOff();
  const decisions = (await all(documents.history("a"))).filter(({ event }) => event.type === "DECIDE");
  // A call is stored within a minute, while each answer of a child has waited for at least a day.
  const log = decisions.map(({ at }) => ({ at: expect.closeTo(at.getTime(), -6) }));
  expect(await documents.get("a")).toMatchObject({ value: "approved", context: { log } });
  expect([mails, errors]).toEqual([["bob: a"], []]);
});

it("a moved deadline moves the reminders and the expiry", async () => {
  const { documents, mails, errors, dueAt, workOff } = await submit();
  await documents.send("a", { type: "MOVE", dueAt: dueAt + 7 * day });
  await workOff(8 * day);
  expect([(await documents.get("a"))?.status, mails]).toEqual(["active", []]);
  await workOff(7 * day);
  expect([(await documents.get("a"))?.value, mails.sort(), errors]).toEqual(["expired", ["ann: a", "bob: a"], []]);
});

it("a reviewer sees the waiting documents, until one of them is rejected", async () => {
  const { documents, errors, dueAt, workOff } = await submit();
  await documents.start("b", { input: { reviewers: ["bob"], dueAt: dueAt - day } });
  expect([await waitingFor(documents, "bob"), await waitingFor(documents, "ann")]).toEqual([["b", "a"], ["a"]]);
  expect(await codeOf(decide(documents, "b", { reviewer: "ann", approves: true }))).toBe("EVENT_IGNORED");
  await decide(documents, "a", { reviewer: "ann", approves: false });
  await workOff();
  expect([await waitingFor(documents, "bob"), errors]).toEqual([["b"], []]);
});
