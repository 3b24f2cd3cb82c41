/** Variants that several plants need in addition to their own, because production code asserts the rule that they leave out. */
import type { StoredObject } from "#machines/protocol/consensus/object";
import { replace } from "../plant.ts";

type Objects = typeof import("#services/consensus/objects");

/** Production stops a peer whose ballots would fall: what happens otherwise shows only without that. */
export const withoutRisingBallots = replace<Objects>("#services/consensus/objects", (original) => ({
  PeerObjects: class extends original.PeerObjects {
    override write(object: StoredObject): void {
      this.replace(object);
    }
  },
}));

/** An assertion would stop the peer that breaks the rule, so the damage shows only without assertions. */
export const withoutAssertions = replace<typeof import("#common/errors")>("#common/errors", () => ({
  invariant: () => undefined,
}));
