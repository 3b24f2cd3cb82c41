/**
 * Adds to counters, and checks each total. The n-th addition to a counter has the amount 4^n, so each digit of a total
 * says how often one addition has taken effect.
 */
import type { SeededRandom } from "../../random.ts";

/** Makes one call. @returns the total, or the code of the error. */
export type Add = (name: string, amount: number, options: { readonly once?: string }) => Promise<number | string>;

/** What the checker needs of the stage. */
interface AdditionsWitness {
  sameEra(): () => boolean;
  found(judge: "counters", what: string): void;
}

interface Counter {
  readonly name: string;
  readonly states: ("open" | "acknowledged" | "refused")[];
  readonly isSameEra: () => boolean;
}

const base = 4;
/** With this many digits, a total is still an exact integer. */
const maxAdditions = 24;

export class Additions {
  readonly #stage: AdditionsWitness;
  #counter: Counter | undefined;
  #counters = 0;

  constructor(stage: AdditionsWitness) {
    this.#stage = stage;
  }

  /** Makes one addition. Half of them have an idempotency key, and are sent twice. */
  async perform(add: Add, random: SeededRandom): Promise<void> {
    const { name, states, isSameEra } = this.#current();
    const required = [...states.keys()].filter((index) => states[index] === "acknowledged");
    const own = states.push("open") - 1;
    required.push(own);
    const once = `${name}/${own}`;
    const calls = random.chance(0.5) ? [{ once }, { once }] : [{}];
    for (const options of calls) {
      const total = await add(name, base ** own, options);
      if (!isSameEra()) return;
      if (typeof total === "string") {
        if (calls.length === 1 && total !== "UNKNOWN_OUTCOME") states[own] = "refused";
        continue;
      }
      states[own] = "acknowledged";
      for (const [index, state] of states.entries()) {
        const times = Math.floor(total / base ** index) % base;
        if (times > (state === "refused" ? 0 : 1) || (times < 1 && required.includes(index)))
          this.#stage.found("counters", `addition ${index} to ${name} was ${state}, and counts ${times} times`);
      }
    }
  }

  #current(): Counter {
    if (this.#counter?.isSameEra() !== true || this.#counter.states.length === maxAdditions)
      this.#counter = { name: `count${(this.#counters += 1)}`, states: [], isSameEra: this.#stage.sameEra() };
    return this.#counter;
  }
}
