/** Reads the copies of other members for a recovery, with the requests of an exchange, which change nothing there. */
import { QuorateError } from "#common/errors";
import type { Question, TreeAnswer } from "#machines/exchange/comparison";
import { type EnsembleId, ensembleNameOf } from "#protocol/cluster/ensemble-id";
import type { StoredObject } from "#protocol/consensus/object";
import { decodeReapFloor, reapFloorKey } from "#protocol/consensus/reap-floor";
import { recoveryReadEpoch as epoch, type SurvivingCopy } from "#protocol/consensus/surviving-copies";
import { treeHeight } from "#protocol/consensus/tree";
import { nodeOf, type PeerId } from "#protocol/identifiers";
import type { Fetch, Probe, Reply, ReplyBody, TreeRequest } from "#protocol/messages";
import type { Clock, TimerHandle } from "#protocol/ports";
import type { Outbox } from "../../runtime/outbox.ts";
import { diskCheckReq } from "../request-ids.ts";

type Addressing = "ensemble" | "from" | "to" | "req";
type SurvivorRequest = Omit<Probe, Addressing> | Omit<TreeRequest, Addressing> | Omit<Fetch, Addressing>;

export interface SurvivorReaderPorts {
  readonly id: EnsembleId;
  readonly self: PeerId;
  readonly clock: Clock;
  readonly outbox: Outbox;
  /** See `drawFirstReq`. */
  readonly firstReq: number;
  /** The time after which a request is first sent again. */
  readonly resendMs: number;
}

export class SurvivorReader {
  readonly #ports: SurvivorReaderPorts;
  readonly #open = new Map<number, (body: ReplyBody) => void>();
  #requests = 0;

  constructor(ports: SurvivorReaderPorts) {
    this.#ports = ports;
  }

  reply({ req, body }: Reply): void {
    this.#open.get(req)?.(body);
  }

  async describe(peer: PeerId, deadlineMs: number): Promise<SurvivingCopy> {
    const { fact } = await this.#ask(peer, { type: "probe" }, "probed", deadlineMs);
    const fetch = { type: "fetch", epoch, keys: [reapFloorKey] } as const;
    const { trusted, copiedEpoch = 0, objects } = await this.#ask(peer, fetch, "objects", deadlineMs);
    return { peer, fact, trusted, copiedEpoch, reapFloor: decodeReapFloor(objects[0]?.value ?? null) };
  }

  async tree(peer: PeerId, question: Question, deadlineMs: number): Promise<TreeAnswer> {
    const request = { type: "tree", epoch, ...question } as const;
    if (question.level === treeHeight) return this.#ask(peer, request, "segments", deadlineMs);
    return { kind: "inner", pages: (await this.#ask(peer, request, "pages", deadlineMs)).pages };
  }

  /** A key that is in neither list has not fitted into the reply. */
  fetch(
    peer: PeerId,
    keys: readonly string[],
    deadlineMs: number,
  ): Promise<{ readonly objects: readonly StoredObject[]; readonly missing: readonly string[] }> {
    return this.#ask(peer, { type: "fetch", epoch, keys }, "objects", deadlineMs);
  }

  /** A refusal is treated like silence, because a peer refuses while it checks its data. */
  #ask<Kind extends ReplyBody["kind"]>(
    peer: PeerId,
    request: SurvivorRequest,
    kind: Kind,
    deadlineMs: number,
  ): Promise<Extract<ReplyBody, { kind: Kind }>> {
    const { id, self, clock, outbox, firstReq, resendMs } = this.#ports;
    const node = nodeOf(peer);
    const req = diskCheckReq + firstReq + (this.#requests += 1);
    return new Promise((resolve, reject) => {
      let timer: TimerHandle | null = null;
      const close = (): void => {
        this.#open.delete(req);
        if (timer !== null) clock.clearTimer(timer);
      };
      const fail = (why: string): void => {
        close();
        const remedy = `To give up the writes that only ${node} has, stop it first`;
        reject(
          new QuorateError("UNAVAILABLE", `${ensembleNameOf(id)} was not recovered, because ${node} ${why}. ${remedy}`),
        );
      };
      const attempt = (pauseMs: number): void => {
        const leftMs = deadlineMs - clock.now();
        if (leftMs <= 0) return fail("has not sent its copy in time: repeat the call, which resumes");
        timer = clock.setTimer(() => attempt(2 * pauseMs), Math.min(pauseMs, leftMs));
        // A request waits until the objects of the last reply are durable, which bounds the memory that they take.
        return outbox.send({ ensemble: id, from: self, to: peer, req, ...request });
      };
      this.#open.set(req, (body) => {
        if (body.kind !== kind) return;
        close();
        resolve(body as Extract<ReplyBody, { kind: Kind }>);
      });
      attempt(resendMs);
    });
  }
}
