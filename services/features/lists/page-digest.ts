/** A digest lets a client and a leader compare a page of a list without sending its entries. */
import { hash } from "node:crypto";

/** Returns 132 bits of the SHA-256 over the keys and versions, in their order. */
export function pageDigest(entries: readonly { readonly key: string; readonly version: string }[]): string {
  return hash("sha256", JSON.stringify(entries.map(({ key, version }) => [key, version])), "base64url").slice(0, 22);
}
