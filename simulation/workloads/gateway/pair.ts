/** The calls `commit` and `list`: a caller writes two keys of its own together, and reads them back in pages. */
import { homeTag } from "../../cluster.ts";
import { pause } from "../stage.ts";
import type { JsonProcess, Request } from "./gateways.ts";

interface Listed {
  readonly key: string;
  readonly value: number;
  readonly version: string;
}

export async function usePair(process: JsonProcess): Promise<void> {
  const { stage, client, random, ask } = process;
  const prefix = `${homeTag}pair/${client.name}/`;
  const first = `${prefix}a`;
  let version: string | null = null;
  for (let value = 1; !stage.isHealed; value += 1) {
    const isSameEra = stage.sameEra();
    const puts = [first, ...(random.chance(0.7) ? [`${prefix}b`] : [])].map((key) => ({ key, value }));
    const writes = puts.length === 2 ? puts : [...puts, { key: `${prefix}b`, delete: true }];
    // The check also keeps an earlier commit with an unknown outcome from taking effect after this one.
    const request: Request = { checks: [{ key: first, version }], writes };
    const reply = await ask<{ versions: Record<string, string> }>("commit", request);
    const isRepeated = reply.error === undefined && random.chance(0.3);
    if (isRepeated && (await ask("commit", request)).error === undefined && isSameEra())
      stage.found("gateway", `commit: the check of ${first} at ${version} holds twice`);
    const entries = await listOf(process, prefix);
    if (entries !== undefined) version = entries[0]?.version ?? null;
    if (entries !== undefined && reply.error === undefined && isSameEra()) {
      const written = textOf(puts.map((put) => ({ ...put, version: reply.versions[put.key] ?? "" })));
      if (textOf(entries) !== written) stage.found("gateway", `commit: ${written} is listed as ${textOf(entries)}`);
    }
    await pause(client, 10 + random.exponential(3000));
  }
}

/** @returns the entries of all pages, or undefined if a call fails. */
async function listOf({ stage, random, ask }: JsonProcess, prefix: string): Promise<Listed[] | undefined> {
  const limit = random.between(1, 3);
  const entries: Listed[] = [];
  let cursor: string | null = null;
  do {
    const request: Request = { prefix, limit, cursor };
    const page = await ask<{ entries: Listed[]; cursor: string | null }>("list", request);
    if (page.error !== undefined) return undefined;
    if (page.entries.length > limit) stage.found("gateway", `list: a page has more than ${limit} entries`);
    entries.push(...page.entries);
    ({ cursor } = page);
  } while (cursor !== null && entries.length <= 2);
  return entries;
}

function textOf(entries: readonly Listed[]): string {
  return entries.map(({ key, value, version }) => `${key}=${value}@${version}`).join(" ");
}
