/**
 * Checks the client's side of PROTOCOL R35. If a frame names witnesses, its gets may end with a result only after each of
 * them has said yes, from the named boot, to a question that is no older than the frame. confirmations.ts checks the leader.
 */
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import type { NamedWitnesses, WitnessQuestion } from "#protocol/consensus/witnesses";
import type { Message } from "#protocol/messages";
import type { Batch } from "#protocol/ports";
import type { ObservedCall, RequestObserver } from "#services/rpc/sending/observers";
import { heldSinceMs } from "../flow-frames.ts";
import type { Stage } from "../workloads/stage.ts";

interface SentGet {
  readonly atMs: number;
  readonly named: NamedWitnesses | undefined;
  hasResult: boolean;
}

export function watchWitnesses(stage: Stage): void {
  const { cluster } = stage;
  const clients = new Map<string, ClientWatch>();
  cluster.observeCall = (name, call) => {
    if (call.op !== "get" || !("ensemble" in call)) return undefined;
    const watch = clients.get(name) ?? new ClientWatch(stage, name);
    clients.set(name, watch);
    return watch.began(call);
  };
  cluster.taps.push({
    published: (sender, _, { messages }) => clients.get(sender)?.sent(messages),
    delivered: (_, receiver, batch) => clients.get(receiver)?.received(batch),
  });
}

class ClientWatch {
  readonly #stage: Stage;
  readonly #name: string;
  /** The requests that were sent since each open call began, by the call's ensemble and key. */
  readonly #calls = new Map<string, Set<SentGet[]>>();
  /** The gets by their ids, and the questions by theirs, while any call is open. */
  readonly #gets = new Map<number, SentGet>();
  readonly #questions = new Map<number, WitnessQuestion & { readonly atMs: number }>();
  /** The time of the newest question that has got a yes, by ensemble, epoch and the answer's boot. */
  readonly #confirmedMs = new Map<string, number>();

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.#name = name;
  }

  began({ ensemble, key }: Extract<ObservedCall, { ensemble: string }>): RequestObserver {
    const name = `${ensemble}/${key}`;
    const gets: SentGet[] = [];
    const calls = this.#calls.get(name) ?? new Set();
    this.#calls.set(name, calls.add(gets));
    const ended: RequestObserver["ended"] = (error) => {
      if (error === null && !gets.some((get) => this.#counts(get)))
        this.#stage.found(
          "linearizability",
          `unwitnessed: ${this.#name} takes a result for ${name} without its witnesses`,
        );
      calls.delete(gets);
      if (calls.size === 0) this.#calls.delete(name);
      if (this.#calls.size === 0) for (const map of [this.#gets, this.#questions, this.#confirmedMs]) map.clear();
    };
    return { sent: () => undefined, ended };
  }

  sent(messages: readonly Message[]): void {
    const atMs = this.#stage.cluster.time.nowUs / 1000;
    const names = messages.filter((message) => message.type === "witnesses");
    for (const message of messages) {
      if (message.type === "witnessQuestion") this.#questions.set(message.id, { ...message, atMs });
      if (message.type !== "request" || message.op !== "get") continue;
      const named = names.find(({ ensemble }) => ensembleNameOf(ensemble) === message.ensemble);
      const get = { atMs: (named && heldSinceMs.get(named)) ?? atMs, named, hasResult: false };
      this.#gets.set(message.id, get);
      for (const gets of this.#calls.get(`${message.ensemble}/${message.key}`) ?? []) gets.push(get);
    }
  }

  received({ boot, messages }: Batch): void {
    for (const message of messages) {
      const get = message.type === "response" ? this.#gets.get(message.id) : undefined;
      if (get !== undefined) get.hasResult = true;
      const question = message.type === "witnessed" && message.follows && this.#questions.get(message.id);
      if (!question) continue;
      const name = `${question.ensemble}/${question.epoch}/${boot}`;
      this.#confirmedMs.set(name, Math.max(question.atMs, this.#confirmedMs.get(name) ?? 0));
    }
  }

  #counts({ atMs, named, hasResult }: SentGet): boolean {
    const confirmedMs = (boot: string): number =>
      this.#confirmedMs.get(`${named?.ensemble}/${named?.epoch}/${boot}`) ?? -1;
    return hasResult && (named?.witnesses ?? []).every(({ boot }) => confirmedMs(boot) >= atMs);
  }
}
