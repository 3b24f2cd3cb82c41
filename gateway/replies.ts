/** Writes entries, pages and errors as JSON that fits the server's `max_payload`. */
import { type ErrorCode, invariant, QuorateError, requestError } from "#common/errors";
import { formatArgument, invalid } from "#services/rpc/arguments";
import { recordOf } from "#services/transfer/records";
import type { Entry } from "#services/types/public-types";
import { pageBytes } from "./limits.ts";
import { taggedText } from "./tagged-text.ts";

export interface Reply {
  readonly body: string;
  /** The values of the two error headers of NATS services. */
  readonly error?: { readonly status: number; readonly text: string };
  /** What the call has changed in a value. */
  readonly warnings?: readonly string[];
  /** Frees what the reply grants. Call it only if the reply has certainly reached nobody. */
  readonly undelivered?: () => void;
}

/** The header `Nats-Service-Error-Code` must be a number. These are the closest statuses of HTTP; the default is 500. */
export const statuses: { readonly [Code in ErrorCode]?: number } = {
  INVALID_ARGUMENT: 400,
  FORBIDDEN: 403,
  NO_SUCH_ENSEMBLE: 404,
  NO_SUCH_ACTOR: 404,
  LOCK_LOST: 409,
  ACTOR_FINISHED: 409,
  PRECONDITION_FAILED: 412,
  UNAVAILABLE: 503,
  TIMEOUT: 504,
  NO_SPACE: 507,
};

const maxHeaderLength = 200;
/** The room for both headers, which the server counts towards `max_payload`. */
const headerBytes = maxHeaderLength + 100;

/**
 * Writes an entry in the form of `quorate kv export`, with the version. If the text exceeds `maxBytes` in the form
 * `tagged`, it gets the form `tagged-text`, which can be shorter.
 * @param wrap returns the object that contains the entry.
 */
export function entryText(entry: Entry<unknown>, maxBytes: number, wrap = (json: object): object => json): string {
  const record = { ...recordOf(entry), version: entry.version };
  const text = JSON.stringify(wrap(record));
  if (record.type !== "tagged" || Buffer.byteLength(text) <= maxBytes) return text;
  return JSON.stringify(wrap({ ...record, type: "tagged-text", value: taggedText(record.value) }));
}

/** Adds the field `warnings` to the reply of a write, if there is room. The write is applied, so this must not fail. */
export function withWarnings(body: string, warnings: readonly string[], maxBytes: number): Reply {
  const longer = JSON.stringify({ ...(JSON.parse(body) as object), warnings });
  return { body: Buffer.byteLength(longer) <= maxBytes ? longer : body, warnings };
}

export function busy(limit: string): QuorateError {
  return requestError("UNAVAILABLE", `a gateway has ${limit}; the call was not applied: ask again later`);
}

export function tooLarge(what: string, maxBytes: number): QuorateError {
  return invalid(
    `${what} does not fit into a reply of ${maxBytes} bytes, which the server's max_payload or maxReplyBytes limits`,
  );
}

/** Collects the items of a reply `{ FIELD: [...], cursor }` for as long as they fit. */
export class Page {
  readonly #field: string;
  readonly #maxBytes: number;
  readonly #items: string[] = [];
  readonly #emptyBytes: number;
  #bytes: number;
  #cursor = "";

  constructor(field: string, maxBytes: number) {
    this.#field = field;
    this.#maxBytes = maxBytes;
    this.#emptyBytes = `{"${field}":[],"cursor":null}`.length;
    this.#bytes = this.#emptyBytes;
  }

  get size(): number {
    return this.#items.length;
  }

  /** Only a single item may take a page beyond `pageBytes`. */
  get #limit(): number {
    return this.size === 0 ? this.#maxBytes : Math.min(this.#maxBytes, pageBytes);
  }

  /** The cursor after the last item. */
  get cursor(): string {
    return this.#cursor;
  }

  /**
   * @param write returns the JSON of the item, given the room in an empty page.
   * @param cursor continues after this item. It is ASCII.
   * @returns false if the page is full.
   * @throws QuorateError INVALID_ARGUMENT, with `cursor`, if the item fits into no page.
   */
  add(write: (maxBytes: number) => string, key: string, cursor: string): boolean {
    const json = write(this.#maxBytes - this.#emptyBytes - cursor.length - 1);
    const bytes = this.#bytes + Buffer.byteLength(json) + 1;
    if (bytes + cursor.length > this.#limit) {
      if (this.size > 0) return false;
      throw Object.assign(tooLarge(`the entry ${formatArgument(key)}`, this.#maxBytes), { cursor });
    }
    this.#items.push(json);
    this.#bytes = bytes;
    this.#cursor = cursor;
    return true;
  }

  /** @param cursor is replaced by that of the last item if it does not fit. */
  text(cursor: string | null): string {
    const fits = this.size === 0 || this.#bytes + (cursor?.length ?? 0) <= this.#limit;
    invariant(cursor !== "", "a page that is not the last has a cursor");
    return `{"${this.#field}":[${this.#items.join(",")}],"cursor":${JSON.stringify(fits ? cursor : this.#cursor)}}`;
  }
}

export function errorReply(error: QuorateError, maxBytes: number): Reply {
  // To a caller, a gateway that stops is one that is not available. A write in flight has the code UNKNOWN_OUTCOME.
  const { code, message: full, keys } = error.code === "CLOSED" || error.code === "CANCELLED" ? stopping() : error;
  // The client's advice names a call that the gateway does not have.
  const message = full.replace(/: settle the key before you write again.*/, "").toWellFormed();
  const { cursor } = error as { readonly cursor?: string };
  const text = `${code}: ${message}`.slice(0, maxHeaderLength).replaceAll(/[^ -~]/g, "?");
  const body = JSON.stringify({ error: { code, message, keys, cursor } });
  const fits = Buffer.byteLength(body) + headerBytes <= maxBytes;
  return {
    body: fits ? body : JSON.stringify({ error: { code, message: text.slice(code.length + 2) } }),
    error: { status: statuses[code] ?? 500, text },
  };
}

export function stopping(): QuorateError {
  return new QuorateError("UNAVAILABLE", "this gateway is stopping, and the call was not applied: ask again");
}
