/** One whole node in virtual time, with the ensemble `demo` and a ring. */
import type { ClientRequest, ClientResponse } from "#protocol/messages";
import type { EnsembleClient } from "#services/types/public-types";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { type RingClusterOptions, startRing } from "../../services/ring/ring-cluster.ts";

export const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));

export async function oneNode(options: RingClusterOptions = {}) {
  // An import takes real time, in which virtual time would run out.
  await Promise.all([loadLocks(), loadTransactions()]);
  const cluster = await startRing(["n1"], options);
  const client = cluster.client("app", { maxValueBytes: Infinity });
  const end = <T>(call: Promise<T>): Promise<T> => cluster.result(call, 600_000);
  const node = await cluster.serving();
  const store: EnsembleClient = client.ensemble("demo");

  /** Sends requests in one instant, without a client, which would pace them. @returns a function that waits for their responses. */
  function send(parts: readonly Partial<ClientRequest>[], perFrame = 1000): () => Promise<ClientResponse[]> {
    cluster.responses.length = 0;
    const common = cluster.frame(node, { ensemble: parts[0]?.ensemble ?? "demo", timeoutMs: 60_000 });
    const requests = parts.map((own) => ({ ...common, ...own, id: (lastId += 1) }));
    for (let at = 0; at < requests.length; at += perFrame) cluster.send(node, ...requests.slice(at, at + perFrame));
    return async () => {
      await cluster.until(() => cluster.responses.length >= requests.length, 60_000);
      return cluster.responses.toSorted((a, b) => a.id - b.id);
    };
  }
  let lastId = 0;

  /** Makes `count` requests, a thousand at a time. @throws the first that has another code than `code`. */
  async function flood(count: number, make: (n: number) => Partial<ClientRequest>, code = "ok"): Promise<void> {
    for (let at = 0; at < count; at += 1000)
      throwFailures(await send(times(Math.min(1000, count - at), (n) => make(at + n)))(), code);
  }

  return { cluster, node, client, store, end, send, flood };
}

export function throwFailures(responses: readonly Pick<ClientResponse, "code" | "message">[], expected = "ok"): void {
  const failed = responses.find(({ code }) => code !== expected);
  if (failed !== undefined) throw Object.assign(new Error(failed.message), { code: failed.code });
}
