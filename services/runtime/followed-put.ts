/** Recognizes the messages of the put or get that an inspector follows. Its replies and its response name no key. */
import type { ClientRequest, PeerMessage } from "#protocol/messages";
import { followedKeyPrefix } from "#protocol/trace";

/** A leader's round that replicates one write. */
interface WriteRound {
  readonly ensemble: string;
  readonly req: number;
  readonly key: string;
}

/** Only the newest such call is remembered. Each `keyOf` method returns undefined for a message of another call. */
export class FollowedPut {
  #request: { readonly client: string; readonly id: number; readonly key: string } | undefined;
  #round: WriteRound | undefined;

  keyOfRequest(client: string, { id, op, key }: ClientRequest): string | undefined {
    if ((op !== "put" && op !== "get") || !key.startsWith(followedKeyPrefix)) return undefined;
    this.#request = { client, id, key };
    return key;
  }

  keyOfRound(round: WriteRound): string | undefined {
    if (round.key !== this.#request?.key) return undefined;
    this.#round = round;
    return round.key;
  }

  keyOfMessage(message: PeerMessage): string | undefined {
    if (message.type === "reply") return this.keyOfVote(message.ensemble, message.req);
    return message.type === "put" && message.object.key.startsWith(followedKeyPrefix) ? message.object.key : undefined;
  }

  keyOfVote(ensemble: string, req: number): string | undefined {
    return this.#round?.req === req && this.#round.ensemble === ensemble ? this.#round.key : undefined;
  }

  keyOfResponse(client: string, id: number): string | undefined {
    const request = this.#request;
    if (request?.id !== id || request.client !== client) return undefined;
    this.#request = undefined;
    return request.key;
  }
}
