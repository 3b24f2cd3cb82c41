/** The drill for elections: one term at a time, and observers that see the terms in order (L12). */
import type { Leader, Term } from "#services/types/public-types";
import { lockTtlMs } from "../locks/turns.ts";
import { codeOf } from "../stage.ts";
import type { Attempt } from "./attempt.ts";
import { lastingSession } from "./locks.ts";

export async function election(attempt: Attempt): Promise<void> {
  const { prefix: name, random } = attempt;
  const own = attempt.client.ensemble.election(name);
  const seen: (Leader | undefined)[] = [];
  const observe = async (): Promise<void> => {
    for await (const leader of own.observe()) seen.push(leader);
  };
  void attempt.beside(observe());
  await attempt.eventually("an observer begins", () => seen, [undefined]);
  const isCalm = attempt.sameCalm();
  const terms: Term[] = [];
  const stop = new AbortController();
  const work = async (term: Term): Promise<void> => {
    const { fencingToken } = term;
    if (!term.isHeld) return;
    const rivals = terms.filter((other) => other.isHeld || other.fencingToken >= fencingToken);
    attempt.expect("the terms that overlap a new one", rivals.length, 0);
    terms.push(term);
    await attempt.pause(random.below(200));
    const leader = await term
      .announce(terms.length)
      .then(() => own.leader())
      .catch(codeOf);
    if (term.isHeld && typeof leader !== "string")
      attempt.expect("the leader", leader, { value: terms.length, fencingToken });
    if (terms.length >= 4) stop.abort();
  };
  const options = { value: "new", ttlMs: lockTtlMs, signal: stop.signal };
  await Promise.all([own, attempt.startProcess().ensemble.election(name)].map((one) => one.run(work, options)));
  attempt.step = "a campaign after the candidates have stopped";
  const last = await own.campaign({ value: "last", session: await lastingSession(attempt) });
  await attempt.eventually("an observer", () => seen.at(-1), { value: "last", fencingToken: last.fencingToken });
  const tokens = seen.flatMap((leader) => leader?.fencingToken ?? []);
  attempt.expect(
    "the observed terms",
    tokens,
    tokens.toSorted((a, b) => Number(a - b)),
  );
  const missed = terms.filter(({ fencingToken }) => !tokens.includes(fencingToken));
  if (isCalm()) attempt.expect("the terms that an observer misses", missed.length, 0);
  await last.release();
  await attempt.eventually("an observer after a resignation", () => seen.at(-1), undefined);
}
