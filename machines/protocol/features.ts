/**
 * Which versions of frames this code reads, and what it can do beyond them. Nodes tell each other (`Hello`), so that a later version
 * uses something new only when everybody knows it. See docs/decisions/0016-identity.md.
 */
export interface Versions {
  readonly oldest: number;
  readonly newest: number;
  /** Names of what was added without a new version; none is ever removed. */
  readonly features: readonly string[];
  /** The package's version, for people; empty when it is too old to say so. */
  readonly release: string;
}

/**
 * 2: runs. 3: the cluster's id; newer fields and messages are skipped.
 *
 * `expiry`: entries that expire, alone or with a session. `parts`: messages larger than a frame. `exact-copies`: a follower that
 * copies its leader gives up writes of earlier epochs that the leader has not found. `value-log`: large values lie in files of their own.
 * `nul-keys`: keys of users that begin with U+0000 (stored-key.ts).
 */
export const ownVersions: Versions = {
  oldest: 3,
  newest: 3,
  features: ["exact-copies", "expiry", "nul-keys", "parts", "value-log"],
  release: "0.2.0",
};
