/** What several plants leave out beside their own rule. */
import type { StoredObject } from "#machines/protocol/object";
import { replace } from "../plant.ts";

type Objects = typeof import("#services/consensus/objects");

/** Production stops a peer whose ballots would fall: what happens otherwise shows only without that. */
export const withoutRisingBallots = replace<Objects>("#services/consensus/objects", (original) => ({
  PeerObjects: class extends original.PeerObjects {
    override write(object: StoredObject): boolean {
      this.replace(object);
      return true;
    }
  },
}));
