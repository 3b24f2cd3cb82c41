/** The limits of one gateway. Each has a row in docs/reference/LIMITS.md. */

/** The largest request or reply, if the server's `max_payload` is higher. Parsing more would stall the other calls. */
export const maxMessageBytes = 4 * 2 ** 20;
/** A page ends at the default `max_payload` of NATS, because a larger message would cut the link to such a leaf node. */
export const pageBytes = 2 ** 20;
/** The lowest `maxReplyBytes`. It has room for an error and its headers. */
export const minReplyBytes = 1024;
/** The most pages that are read at a time: by one user from one store, by one user, and in all. */
export const maxPages = { store: 16, user: 32, total: 64 };
/** The bytes of large replies that the NATS server has not taken yet. Beyond them, large reads are refused. */
export const maxUnsentBytes = 64 * 2 ** 20;
/** It leaves room for the deepest value in its tagged form, where a Map takes three levels. */
export const maxDepth = 320;
export { maxNumberLength } from "#services/rpc/values/value-text";
/** The highest `waitMs`, and the highest `timeoutMs`. */
export const maxWaitMs = 300_000;
export const maxListLimit = 10_000;
/** The most users with calls in progress. Each has a client, and so a connection to NATS. */
export const maxUsers = 256;
/** The most calls with `waitMs` that one user may have in progress. One more ends the oldest wait. */
export const maxWaitingCalls = 1000;
/** The same for the bytes of their requests. */
export const maxWaitingBytes = 16 * 2 ** 20;
/** The bytes of the requests in progress, of one user and of all. Each request counts `callBytes` more than its size. */
export const maxUserBytes = 32 * 2 ** 20;
export const maxTotalBytes = 128 * 2 ** 20;
export const callBytes = 4096;
