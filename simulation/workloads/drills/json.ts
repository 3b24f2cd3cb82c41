/** Drills for the fields of the gateway's requests and replies. */
import { QuorateError } from "#common/errors";
import type { CallName } from "#gateway/schema";
import type { JsonEntry } from "../gateway/caller.ts";
import { answer, dispatcherIn, type Request } from "../gateway/gateways.ts";
import { openActors, startWorker } from "./actor-kinds.ts";
import { playerMachine } from "./actor-steps.ts";
import type { Attempt } from "./attempt.ts";

const hourMs = 3_600_000;
const taggedDate = { $date: "2026-01-02T03:04:05.678Z" };
// oxlint-disable-next-line no-restricted-globals -- A fixed date reads no clock.
const date = new Date(taggedDate.$date);

/** Each row has the fields of a request, and the value that a Node.js client reads. */
const values: readonly (readonly [fields: { value: unknown; type?: string }, native: unknown])[] = [
  ...[null, false, 0, "", "é😀\n", -1.5, [1, { a: null }], { $date: "text" }].map(
    (value) => [{ value }, value] as const,
  ),
  [{ value: "+/8A", type: "bytes" }, Buffer.from([251, 255, 0])],
  [{ value: [taggedDate], type: "tagged" }, [date]],
  [{ value: { id: { $bigint: "9007199254740993" } }, type: "tagged" }, { id: 2n ** 53n + 1n }],
];

/** Makes a call, and throws the error of its reply. */
type Call = <Fields = object>(call: CallName, request: Request, user?: string) => Promise<Fields>;

function connect({ stage, client, random, callMs }: Attempt): Call {
  const dispatcher = dispatcherIn(stage, client, random);
  return async <Fields>(call: CallName, request: Request, user?: string) => {
    const reply = await answer<Fields>(dispatcher, call, { timeoutMs: callMs, ...request }, user);
    if (reply.error === undefined) return reply as Fields;
    throw new QuorateError(reply.error.code as QuorateError["code"], `${call}: ${JSON.stringify(reply.error)}`);
  };
}

/** Each write keeps its value, its type and its TTL, and each condition is checked. */
export async function jsonEntries(attempt: Attempt): Promise<void> {
  const { prefix: key, random, client } = attempt;
  const call = connect(attempt);
  const versions: string[] = [];
  const { lock } = await call<{ lock: string }>("acquire", { name: key, ttlMs: hourMs });
  for (const name of ["create", ...random.shuffle(["put", "update", "commit"] as const)] as const) {
    const [fields, native] = random.pick(random.pick([values, values.filter(([{ type }]) => type !== undefined)]));
    const ttlMs = random.chance(0.5) ? hourMs : undefined;
    const write = { key, ...fields, ttlMs, version: name === "update" ? versions.at(-1) : undefined };
    const reply = await call<{ version?: string; versions?: Record<string, string> }>(name, {
      ...(name === "commit" ? { writes: [write] } : write),
      ...(random.chance(0.5) && { guard: lock }),
    });
    const version = reply.version ?? reply.versions?.[key] ?? "";
    versions.push(version);
    const [{ entry }, { entries }, stored] = await Promise.all([
      call<{ entry: JsonEntry }>("get", { key }),
      call<{ entries: JsonEntry[] }>("list", { prefix: key }),
      client.ensemble.get(key),
    ]);
    attempt.expect(`the value of ${name}`, stored?.value, native);
    for (const read of [entry, entries[0]]) {
      const rounded = { ...read, ttlMs: read?.ttlMs && Math.round(read.ttlMs / hourMs) * hourMs };
      attempt.expect(`the entry of ${name}`, rounded, { key, version, ttlMs, ...fields });
    }
  }
  const checks = random.shuffle([
    { key: `${key}absent`, version: null },
    { key, version: random.pick([null, versions[0]]) },
  ]);
  const writes = random.pick([[], [{ key, delete: true }]]);
  await attempt.expectCode("a commit with a failing check", call("commit", { checks, writes }), "PRECONDITION_FAILED");
  const long = random.pick([1, -1]) * 1e19;
  await call("put", { key, value: [long] });
  attempt.expect("a long integer", (await client.ensemble.get(key))?.value, [BigInt(long)]);
  const totals: number[] = [];
  for (const amount of [undefined, 0, -3])
    totals.push((await call<{ total: number }>("add", { name: key, amount })).total);
  attempt.expect("the totals", totals, [1, 1, -2]);
}

interface Page {
  readonly entries: JsonEntry[];
  readonly events: { readonly type: string; readonly key?: string; readonly entry?: JsonEntry }[];
  readonly cursor: string | null;
}

/** Replies that are cut short to fit lose no entry and no change. */
export async function jsonPages(attempt: Attempt): Promise<void> {
  const { random, client } = attempt;
  const call = connect(attempt);
  const prefix = random.pick([attempt.prefix, `${attempt.id}/`]);
  const keys = ["a", "b", "c", "d", "e", "f"].map((name) => prefix + name);
  const maxReplyBytes = 2500;
  const read = async (name: CallName, cursor: string | null): Promise<Page> => {
    const page = await call<Page>(name, { prefix, cursor, maxReplyBytes });
    attempt.expect(`a reply of ${name} fits`, Buffer.byteLength(JSON.stringify(page)) <= maxReplyBytes, true);
    return page;
  };
  const copy = new Map<unknown, unknown>();
  let position: string | null = null;
  const follow = async (): Promise<unknown> => {
    const { events, cursor } = await read("changes", position);
    position = cursor;
    for (const { type, key, entry } of events) {
      if (type === "reset") copy.clear();
      else if (entry === undefined) copy.delete(key);
      else copy.set(entry.key, entry.version);
    }
    return copy;
  };
  for (let round = 0; round < 2; round += 1) {
    const [gone = ""] = keys.splice(random.below(keys.length), 1);
    await client.ensemble.delete(gone);
    const written = await Promise.all(
      keys.map((key) => client.ensemble.put(key, "é".repeat(random.pick([10, 400, 400])))),
    );
    const listed: JsonEntry[] = [];
    let cursor: string | null = null;
    do {
      const page: Page = await read("list", cursor);
      listed.push(...page.entries);
      ({ cursor } = page);
    } while (cursor !== null && listed.length <= keys.length);
    attempt.expect("a list in short replies", listed, written);
    await attempt.eventually(
      "changes in short replies",
      follow,
      new Map(written.map(({ key, version }) => [key, version])),
    );
  }
}

/** A handle works only for its user and its grant. */
export async function jsonLocks(attempt: Attempt): Promise<void> {
  const call = connect(attempt);
  const { prefix: name, client } = attempt;
  const acquire = (waitMs: number): Promise<{ lock: string; validForMs: number }> =>
    call("acquire", { name, ttlMs: hourMs, waitMs });
  const { lock } = await acquire(0);
  await attempt.expectCode("a lock that is taken", acquire(attempt.random.pick([0, 100])), "TIMEOUT");
  await attempt.expectCode("a release by another user", call("release", { lock }, "stranger"), "FORBIDDEN");
  const sentMs = client.clock.now();
  const renewal = await call<{ validForMs: number }>("renew", { lock });
  attempt.expect("a renewal is within the TTL", sentMs + renewal.validForMs <= client.clock.now() + hourMs, true);
  const [next] = await Promise.all([acquire(5000), attempt.pause(100).then(() => call("release", { lock }))]);
  await attempt.expectCode("a renewal after the release", call("renew", { lock }), "LOCK_LOST");
  await call("release", { lock });
  const write = { key: name, value: 1 };
  const { version } = await call<{ version: string }>("put", { ...write, guard: next.lock });
  await call("release", { lock: next.lock });
  const requests: readonly (readonly [CallName, Request])[] = [
    ["put", { ...write, ttlMs: hourMs }],
    ["create", { ...write, key: `${name}new` }],
    ["update", { ...write, version }],
    ["delete", { key: name, version }],
    ["commit", { checks: [{ key: name, version }], writes: [write] }],
  ];
  for (const [late, request] of requests)
    await attempt.expectCode(`${late} under a free lock`, call(late, { ...request, guard: next.lock }), "LOCK_LOST");
}

/** A tagged event keeps its types, and `actor-get` waits for the step. */
export async function jsonActors(attempt: Attempt): Promise<void> {
  type Reply = { actor: { cursor: string; tagged?: { context: unknown } } | null };
  const call = connect(attempt);
  const actors = openActors(attempt, playerMachine());
  const address = { name: attempt.id, id: "a" };
  await actors.start("a", { input: 0 });
  await call("actor-start", { ...address, id: "late", input: 7 });
  attempt.expect("an unknown actor", await call("actor-get", { ...address, id: "b" }), { actor: null });
  const { actor } = await call<Reply>("actor-get", address);
  const changed = attempt.beside(call<Reply>("actor-get", { ...address, cursor: actor?.cursor, waitMs: 300_000 }));
  const count = taggedDate;
  await call("actor-send", { ...address, type: "tagged", event: { type: "SET", count } });
  startWorker(attempt, actors);
  attempt.expect("the awaited context", (await changed).actor?.tagged?.context, { count });
  attempt.expect("the stored context", (await actors.get("a"))?.context, { count: date });
  attempt.expect("the stored start", (await actors.start("late", { input: 0 })).context, { count: 7 });
}
