/** A fencing token is the ballot of the write that has granted a lock. So a later grant has a higher token. */

/** As it is stored and sent. */
export type Token = readonly [epoch: number, seq: number];

/** As users see it: 31 bits of the epoch and 32 of the number. It fits a signed column of 64 bits. */
export function fencingTokenOf([epoch, seq]: Token): bigint {
  return (BigInt(epoch) << 32n) | BigInt(seq);
}
