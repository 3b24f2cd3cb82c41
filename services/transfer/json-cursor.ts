/**
 * Splits a stream of JSON into its values, so that a document of any size is parsed piece by piece. It finds only where
 * a value ends.
 */
import { jsonFaultIn } from "#common/input/json-text";
import { maxLineLength } from "#common/input/lines";
import { endFinder } from "./json-end.ts";
import { parseLazily, withFields } from "./long-json.ts";
import { at, malformed } from "./source.ts";

export class JsonCursor {
  readonly #name: string;
  readonly #chunks: AsyncIterator<string>;
  /** The text that has been read but not consumed. */
  #text = "";
  #line = 1;

  constructor(name: string, chunks: AsyncIterable<string>) {
    this.#name = name;
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  get place(): string {
    return `line ${this.#line}`;
  }

  /**
   * Skips white space and comments of the forms `//` and `#`, and returns the next character. At the end of the input,
   * that is an empty string.
   */
  async peek(): Promise<string> {
    let isInComment = false;
    for (;;) {
      // Concatenated files can have a byte order mark between two values, which `\s` matches.
      const start = this.#text.search(isInComment ? /[\r\n]/ : /\S/);
      this.#consume(start === -1 ? this.#text.length : start);
      if (start === -1 || this.#text === "/") {
        if ((await this.#read()) === undefined) return this.#text;
      } else if (isInComment || this.#text.startsWith("#") || this.#text.startsWith("//")) isInComment = !isInComment;
      else return this.#text.charAt(0);
    }
  }

  /** Consumes `sign` if it comes next. */
  async skip(sign: string): Promise<boolean> {
    const isNext = (await this.peek()) === sign;
    if (isNext) this.#consume(1);
    return isNext;
  }

  /**
   * Yields the place of each item of the array or object that comes next. The caller consumes the item. A trailing
   * comma is accepted.
   */
  async *items(open: "[" | "{"): AsyncGenerator<string> {
    const close = open === "[" ? "]" : "}";
    await this.#expect(open, `"${open}"`);
    for (let count = 1; !(await this.skip(close)); count += 1) {
      yield `${this.place}, entry ${count}`;
      if ((await this.peek()) !== close) await this.#expect(",", `a comma or "${close}"`);
    }
  }

  /**
   * Yields the name and the place of each field of the object that comes next. The caller consumes the field's value.
   */
  async *fields(): AsyncGenerator<[name: string, place: string]> {
    for await (const place of this.items("{")) {
      if ((await this.peek()) !== '"') await this.#expect('"', "a name in double quotes");
      const name = (await this.value()) as string;
      await this.#expect(":", "a colon");
      yield [name, place];
    }
  }

  /** Consumes and parses the next value. A long one becomes a `LongJson`. @throws MalformedText */
  async value(): Promise<unknown> {
    const { text, isComplete } = await this.lookAhead();
    if (text.length > maxLineLength)
      throw malformed(this.#name, this.place, `an entry has at most ${maxLineLength} characters`);
    const value = at(this.#name, this.place, () => parseLazily(text));
    if (value === undefined) {
      const { line = 1, reason = "it is malformed" } = jsonFaultIn(text) ?? {};
      const end = isComplete ? "" : ", or the input is truncated";
      throw malformed(this.#name, `line ${this.#line + line - 1}`, `this is not JSON: ${reason}${end}`);
    }
    this.#consume(text.length);
    return value;
  }

  /** Like `value`, but the fields of a long object can be read. */
  async record(): Promise<unknown> {
    const { place } = this;
    const value = await this.value();
    return at(this.#name, place, () => withFields(value));
  }

  /**
   * Returns the text of the next value without consuming it. It is incomplete if the input ends inside it, or if it
   * exceeds the limit.
   */
  async lookAhead(): Promise<{ readonly text: string; readonly isComplete: boolean }> {
    if ((await this.peek()) === "") return { text: "", isComplete: false };
    const findEnd = endFinder();
    for (let chunk: string | undefined = this.#text; chunk !== undefined; chunk = await this.#read()) {
      const end = findEnd(chunk);
      if (end !== -1) return { text: this.#text.slice(0, this.#text.length - chunk.length + end), isComplete: true };
      if (this.#text.length > maxLineLength) break;
    }
    return { text: this.#text, isComplete: false };
  }

  async #expect(sign: string, what: string): Promise<void> {
    if (await this.skip(sign)) return;
    const problem = this.#text === "" ? "the input is truncated" : `this is not JSON: ${what} is expected`;
    throw malformed(this.#name, this.place, problem);
  }

  async #read(): Promise<string | undefined> {
    const next = await this.#chunks.next();
    if (next.done === true) return undefined;
    this.#text += next.value;
    return next.value;
  }

  #consume(length: number): void {
    if (length === 0) return;
    const text = this.#text.slice(0, length);
    for (let end = text.indexOf("\n"); end !== -1; end = text.indexOf("\n", end + 1)) this.#line += 1;
    this.#text = this.#text.slice(length);
  }
}
