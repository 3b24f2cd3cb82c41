/** The limits of one gateway. Each has a row in docs/reference/LIMITS.md. */

/** The largest request or reply, if the server's `max_payload` is higher. Parsing more would stall the other calls. */
export const maxMessageBytes = 4 * 2 ** 20;
/** It leaves room for the deepest value in its tagged form, where a Map takes three levels. */
export const maxDepth = 320;
/** The longest number literal. An integer of 1,024 bytes, the largest that a value can hold, has 2,467 digits. */
export const maxNumberLength = 2500;
/** The highest `waitMs`, and the highest `timeoutMs`. */
export const maxWaitMs = 300_000;
export const maxListLimit = 10_000;
/** The most users with calls in progress. Each has a client, and so a connection to NATS. */
export const maxUsers = 256;
/** The most calls with `waitMs` that one user may have in progress. */
export const maxWaitingCalls = 1000;
/** The bytes of the requests in progress, of one user and of all. Each request counts `callBytes` more than its size. */
export const maxUserBytes = 32 * 2 ** 20;
export const maxTotalBytes = 128 * 2 ** 20;
export const callBytes = 4096;
