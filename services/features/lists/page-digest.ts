/** What a client and a leader compare instead of the entries of a page. */
import { hash } from "node:crypto";

/** 132 bits of the SHA-256 of keys and versions, in their order. */
export function pageDigest(entries: readonly { readonly key: string; readonly version: string }[]): string {
  return hash("sha256", JSON.stringify(entries.map(({ key, version }) => [key, version])), "base64url").slice(0, 22);
}
