/** Validates JSON and finds its parts without building them, in linear time and without recursion. */

const literal = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const escape = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** The methods name a part by the offset of its first character. */
export class JsonOutline {
  readonly text: string;
  /** The end of each part. While a container is open, its slot holds the offset of its parent. */
  readonly #ends: Int32Array;

  private constructor(text: string) {
    this.text = text;
    this.#ends = new Int32Array(text.length);
  }

  /** Returns undefined if the text is not JSON. */
  static of(text: string): JsonOutline | undefined {
    const outline = new JsonOutline(text);
    return outline.#scan() ? outline : undefined;
  }

  get root(): number {
    return this.#skipSpace(0);
  }

  endOf(part: number): number {
    return this.#ends[part] as number;
  }

  textOf(part: number): string {
    return this.text.slice(part, this.endOf(part));
  }

  isContainer(part: number): boolean {
    return this.text[part] === "[" || this.text[part] === "{";
  }

  /** Yields the items of an array, or the names and values of an object in turn. */
  *partsOf(container: number): Generator<number> {
    const last = this.endOf(container) - 1;
    for (let at = this.#skipSpace(container + 1); at < last; at = this.#skipSpace(this.#skipSpace(this.endOf(at)) + 1))
      yield at;
  }

  /** Returns the value of each name. As in `JSON.parse`, the last of two fields with one name wins. */
  fieldsOf(object: number): Map<string, number> {
    const fields = new Map<string, number>();
    const parts = this.partsOf(object);
    for (const name of parts) fields.set(JSON.parse(this.textOf(name)) as string, parts.next().value as number);
    return fields;
  }

  #scan(): boolean {
    const { text } = this;
    let at = this.root;
    let open = -1;
    const isClosing = (): boolean => open !== -1 && text[at] === (text[open] === "[" ? "]" : "}");
    const skipScalar = (): boolean => {
      const end = text[at] === '"' ? endOfString(text, at) : endOfMatch(literal, text, at);
      if (end === -1) return false;
      this.#ends[at] = end;
      at = this.#skipSpace(end);
      return true;
    };
    for (;;) {
      if (text[open] === "{") {
        if (text[at] !== '"' || !skipScalar() || text[at] !== ":") return false;
        at = this.#skipSpace(at + 1);
      }
      if (this.isContainer(at)) {
        this.#ends[at] = open;
        open = at;
        at = this.#skipSpace(at + 1);
        if (!isClosing()) continue;
      } else if (!skipScalar()) return false;
      while (isClosing()) {
        const parent = this.#ends[open] as number;
        this.#ends[open] = at + 1;
        open = parent;
        at = this.#skipSpace(at + 1);
      }
      if (open === -1) return at === text.length;
      if (text[at] !== ",") return false;
      at = this.#skipSpace(at + 1);
    }
  }

  #skipSpace(from: number): number {
    for (let at = from; ; at += 1) {
      const character = this.text[at];
      if (character !== " " && character !== "\n" && character !== "\r" && character !== "\t") return at;
    }
  }
}

/** Returns -1 for a malformed string. */
function endOfString(text: string, start: number): number {
  for (let at = start + 1; at !== -1 && text.charCodeAt(at) >= 0x20;) {
    if (text[at] === '"') return at + 1;
    at = text[at] === "\\" ? endOfMatch(escape, text, at) : at + 1;
  }
  return -1;
}

function endOfMatch(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex : -1;
}
