/** Programs that run for a moment: each call of the command line is a client of its own. Source: PROTOCOL P20. */
import { expect, test } from "vitest";
import { Script, isOf } from "../planted/script.ts";
import { Story } from "./story.ts";

test("more clients come and go than a node can remember at a time: each writes, and no write that comes late runs", async () => {
  const s = new Story("many clients", { settings: { maxClients: 400 } });
  const script = new Script(s.cluster);
  await s.leader();
  const late = s.client(500);
  const deliver = script.hold({ from: [late.client.name], holding: isOf("request") });
  const unknown = late.put("late", "old").catch((error: unknown) => error);
  expect(await unknown).toMatchObject({ code: "UNKNOWN_OUTCOME" });
  for (let n = 0; n < 1000; n += 1) {
    const teller = s.client(1000);
    expect((await teller.put(`k${n % 50}`, "v")).value).toBe("v");
    await s.settle(teller.client.api.close());
    await s.wait(5);
  }
  deliver();
  await s.wait(500);
  expect(await s.client().get("late")).toBeUndefined();
  expect(s.cluster.violations).toEqual([]);
});

const clients = Number(process.env["QUORATE_CLIENTS"] ?? 1500);

test(`${clients} clients write once each, one every 6 ms, and each request comes again up to 20 s later`, async () => {
  const s = new Story("short-lived clients");
  const { rules } = s.cluster.network;
  await s.leader();
  const again = { pick: { kinds: ["request"] }, act: "again" } as const;
  let release = rules.add(again);
  const failures: unknown[] = [];
  const newest = new Map<string, string>();
  const write = async (n: number): Promise<void> => {
    const { client, ensemble } = s.client();
    const key = `k${n % 100}`;
    await ensemble.put(key, `v${n}`).then(
      () => newest.set(key, `v${n}`),
      (error: unknown) => failures.push(error),
    );
    await client.api.close();
  };
  const writes: Promise<void>[] = [];
  for (let n = 0; n < clients; n += 1) {
    writes.push(write(n));
    await s.wait(6);
    if (n % 3000 !== 2999) continue;
    release()();
    release = rules.add(again);
  }
  await s.settle(Promise.all(writes));
  release()();
  await s.wait(2000);
  expect(failures).toEqual([]);
  const reader = s.client();
  for (const [key, value] of newest) expect(await reader.get(key)).toBe(value);
  expect(s.cluster.violations).toEqual([]);
}, 3_600_000);
