/**
 * Maps a key to its position on the ring with SHA-1, as riak_core's `chash:key_of` does. The hash only spreads keys,
 * and has no security role.
 */
import { hash } from "node:crypto";
import { keyText, type RingKey } from "#protocol/ring/ring-key";

export { bucketText, keyText } from "#protocol/ring/ring-key";

export function hashOf(key: RingKey): Uint8Array {
  return Buffer.from(hash("sha1", Buffer.from(keyText(key), "latin1"), "binary"), "latin1");
}
