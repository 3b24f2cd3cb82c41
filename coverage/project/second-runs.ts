/** Loads a machine again with altered environment variables, as many of them as the machine can run with. */
import { childOf } from "../engine/children.ts";
import { defineModel } from "../engine/define-model.ts";
import { Alteration, countReads } from "../engine/environment.ts";
import type { AnyModel } from "../engine/model.ts";
import { attempt } from "../engine/recording-proxy.ts";
import type { SecondRun } from "../engine/second-run.ts";
import { alterableValues, noteDerived } from "../engine/secrets.ts";
import { shortHash } from "../engine/values.ts";
import { blocked } from "../side-effects/block.ts";
import { shapeOf } from "./child-models.ts";
import type { LoadedModel } from "./load.ts";
import { refuseExit } from "./loader/modules.ts";
import { namesInSource } from "./public-names.ts";

/** A run of letters and digits in a value. Some cannot be altered, such as a URL's scheme or a key in JSON. */
interface Word {
  readonly value: string;
  readonly at: number;
  readonly length: number;
}

/** These limit the search for the words that can be altered: the loads of one search, and how often it is repeated. */
const maxLoads = 64;
const maxRounds = 12;
/** A character stays within its range, so that hex and base64 remain valid. No number in JSON begins with 0. */
const ranges = ["123456789", "abcdef", "ABCDEF", "ghijklmnopqrstuvwxyz", "GHIJKLMNOPQRSTUVWXYZ"];

function wordsOf(value: string): Word[] {
  const words = [...value.matchAll(/[\p{L}\d]+/gu)].map(({ index, 0: { length } }) => ({ value, at: index, length }));
  return words.length > 0 ? words : [{ value, at: 0, length: value.length }];
}

/** The position chooses the replacement, so that a secret cannot be computed from its altered form. */
function otherCharacter(character: string, at: number): string {
  const range = ranges.find((one) => one.includes(character === "0" ? "1" : character)) ?? "yz";
  const drawn = Number.parseInt(shortHash(String(at)), 16);
  const other = range.charAt(drawn % range.length);
  return other === character ? range.charAt((drawn + 1) % range.length) : other;
}

function alteredValues(words: readonly Word[]): Map<string, string> {
  const values = new Map<string, string>();
  for (const { value, at, length } of words) {
    const text = values.get(value) ?? value;
    const word = Array.from({ length }, (_, n) => otherCharacter(value.charAt(at + n), at + n)).join("");
    values.set(value, text.slice(0, at) + word + text.slice(at + length));
  }
  return values;
}

const halvesOf = <T>(all: readonly T[]): T[][] => [all.slice(0, all.length >> 1), all.slice(all.length >> 1)];

export class SecondRuns {
  readonly #first: LoadedModel;
  readonly #beforeLoad: () => void;
  /** The paths that the copy must be able to take. */
  readonly #paths: ((second: SecondRun) => boolean)[] = [];
  #values: readonly string[] = [];
  #words: readonly Word[] = [];
  #second: SecondRun | undefined;
  #hasLostPath = false;
  #rounds = 0;
  /** Whether the machine has read a variable in a step. */
  #readsInSteps = false;

  /** @param beforeLoad frees what the earlier loads of the file hold, such as ports */
  constructor(first: LoadedModel, beforeLoad: () => void = () => undefined) {
    this.#first = first;
    this.#beforeLoad = beforeLoad;
  }

  /**
   * Calls `work` until its second run has had all the variables that it reads, and has taken all its paths. There is
   * no second run if the machine reads no variable. `work` may return early once `isOutdated`.
   */
  async run<T>(work: (second: SecondRun | undefined, isOutdated: () => boolean) => T): Promise<T> {
    for (;;) {
      await this.#renew();
      // In a folder, the variables may be those of other machines.
      const second = this.#readsInSteps || this.#second?.alteration.isRead === true ? this.#second : undefined;
      let reads = countReads();
      let needsRenewal = false;
      const isOutdated = (): boolean => {
        if (reads !== countReads()) {
          reads = countReads();
          this.#readsInSteps = true;
          needsRenewal ||= second !== this.#second || this.#newValues().length > 0;
        }
        return needsRenewal || this.#hasLostPath;
      };
      const result = work(second, isOutdated);
      if (!isOutdated()) return result;
    }
  }

  #newValues(): string[] {
    return alterableValues(this.#first.text).filter((value) => !this.#values.includes(value));
  }

  async #renew(): Promise<void> {
    const added = this.#newValues();
    if (added.length === 0 && !this.#hasLostPath) return;
    const words = [...this.#words, ...added.flatMap(wordsOf)];
    this.#values = [...this.#values, ...added];
    this.#hasLostPath = false;
    this.#rounds += 1;
    this.#second = await this.#load(words);
    this.#words = words;
    if (this.#second !== undefined) return;
    // A path that fails without any alteration does not repeat for another reason.
    if ((await this.#load([])) === undefined) {
      if (this.#paths.splice(0).length === 0) return;
      this.#rounds = maxRounds;
      this.#hasLostPath = true;
      return this.#renew();
    }
    this.#words = [];
    const groups = halvesOf(words);
    for (const [loads, group] of groups.entries()) {
      if (loads >= maxLoads) return;
      const second = await this.#load([...this.#words, ...group]);
      if (second === undefined && group.length > 1) groups.push(...halvesOf(group));
      if (second === undefined) continue;
      this.#second = second;
      this.#words = [...this.#words, ...group];
    }
  }

  /** Returns undefined if the copy does not load, has another chart, or cannot take a path. */
  async #load(words: readonly Word[]): Promise<SecondRun | undefined> {
    const first = this.#first;
    const alteration = new Alteration(alteredValues(words));
    this.#beforeLoad();
    const allowExit = refuseExit();
    // An altered address is that of a stranger, so the block also holds under --allow-side-effects.
    const loaded = await blocked(() => alteration.whileLoading(first.loadAnew)).finally(allowExit);
    const isWhole = loaded?.replacements.length === first.replacements.length;
    const model = isWhole ? attempt(() => this.#modelIn(loaded)) : undefined;
    if (model === undefined) return undefined;
    const names = namesInSource([], [model]).computed;
    const lost = namesInSource(first.files, [first.model]).computed.filter((name) => !names.includes(name));
    noteDerived(lost);
    if (shapeOf(model.machine) !== shapeOf(first.model.machine)) return undefined;
    const second: SecondRun = { model, alteration, lose: (path) => this.#lose(path) };
    return this.#paths.every((canFollow) => canFollow(second)) ? second : undefined;
  }

  #modelIn({ model }: LoadedModel): AnyModel {
    const { child } = this.#first.from;
    return child === undefined ? model : defineModel(childOf(model.machine, ...child));
  }

  #lose(path: (second: SecondRun) => boolean): void {
    if (this.#rounds >= maxRounds || this.#hasLostPath) return;
    this.#paths.push(path);
    this.#hasLostPath = true;
  }
}
