/** Bounds the large replies that wait in the connection's buffer, which grows without limit if the server is slow. */
import { maxUnsentBytes, minReplyBytes } from "./limits.ts";
import { busy, errorReply, type Reply } from "./replies.ts";

/** A shorter reply is not counted, because a flush costs a round trip. */
const minCountedLength = 16 * 1024;
/** Only a read can still be refused after it has run. */
const reads: ReadonlySet<string> = new Set(["get", "list", "count", "history", "changes", "actor-get", "actor-list"]);

export class UnsentReplies {
  readonly #flush: () => Promise<unknown>;
  #bytes = 0;

  /** @param flush settles when the server has taken all that was published, or the connection is lost. */
  constructor(flush: () => Promise<unknown>) {
    this.#flush = flush;
  }

  /** Publishes the reply, or a refusal in its place. @returns what it has published. */
  send(call: string, reply: Reply, publish: (reply: Reply) => void, flush = this.#flush): Reply {
    const bytes = reply.body.length >= minCountedLength && reads.has(call) ? Buffer.byteLength(reply.body) : 0;
    if (this.#bytes + bytes > maxUnsentBytes)
      return this.send(
        call,
        errorReply(busy(`at most ${maxUnsentBytes} bytes of unsent replies`), minReplyBytes),
        publish,
      );
    publish(reply);
    this.#bytes += bytes;
    const sent = (): void => void (this.#bytes -= bytes);
    if (bytes > 0) flush().then(sent, sent);
    return reply;
  }
}
