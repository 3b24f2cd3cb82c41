/**
 * A fencing token in its stored and wire form: the ballot of the write that granted a lock. So a later grant has a
 * higher token.
 */
export type Token = readonly [epoch: number, seq: number];

/**
 * Converts a token to the number that users see: 31 bits of epoch and 32 bits of seq. It fits a signed 64-bit column.
 */
export function fencingTokenOf([epoch, seq]: Token): bigint {
  return (BigInt(epoch) << 32n) | BigInt(seq);
}
