/** The data from one sender to one receiver: it leaves on an allowance or on credit, and waits here, in order, without them. */
import type { Message } from "#protocol/messages";
import type { Channel, Clock, FlowState, Withholding } from "#protocol/ports";
import { maxMessageBytes } from "../parts.ts";
import { changesLane } from "./data-messages.ts";
import type { Parcel } from "./parcel.ts";
import { allowanceMs, type Answer, type Ask, maxAllowanceBytes, minAllowanceBytes, repeatMs } from "./signals.ts";
import type { Uplink } from "./uplink.ts";
import { maxWindowBytes, minWindowBytes, Window } from "./window.ts";

const maxHeldWindows = 2;

export interface FlowPorts {
  readonly clock: Clock;
  readonly uplink: Uplink;
  isConnected(): boolean;
  /** Draws the flow's next ticket. */
  drawTicket(): number;
  ask(ask: Ask): void;
  /** The bytes that the process holds for all receivers. */
  allHeldBytes(): number;
  /** Called when the held bytes have changed. */
  held(moreBytes: number): void;
  /** Called before held bytes are sent. */
  sending(bytes: number): void;
  withheld(channel: Channel, messages: readonly Message[], why: Withholding): void;
}

interface Request extends Ask {
  readonly atMs: number;
  /** The parcel for which the receiver reserves room. */
  readonly first: Parcel | undefined;
  state: "sent" | "waiting" | "admitted";
}

export class Flow implements FlowState {
  /** The user of a client, or that of the nodes. */
  readonly user: string;
  heldBytes = 0;
  roundTripMs = 0;
  readonly #ports: FlowPorts;
  readonly #parcels = new Set<Parcel>();
  /** The small parcels, which may pass the others on the allowance. */
  readonly #passing = new Set<Parcel>();
  /** The number of the other parcels in each lane. */
  readonly #lanes = new Map<string, number>();
  readonly #sent: Window;
  #request: Request | undefined;
  /** The credit since the request, and the part of it that is used. */
  #credit = { bytes: 0, usedBytes: 0, untilMs: -Infinity };
  /** All bytes that were sent on the allowance, and those among them that have arrived. */
  readonly #allowance = { bytes: 0, sentBytes: 0, arrivedBytes: 0, untilMs: -Infinity };
  #unansweredSinceMs = Infinity;
  #queuedUntilMs = -Infinity;
  #changeBytes = 0;

  constructor(user: string, ports: FlowPorts) {
    this.user = user;
    this.#ports = ports;
    this.#sent = new Window(ports.clock);
  }

  get ticket(): number | undefined {
    return this.#request?.ticket;
  }

  /** Responses may fill a few windows of the uplink, but those for one receiver more while the uplink has room. */
  get isBackedUp(): boolean {
    const { uplink, allHeldBytes } = this.#ports;
    const bytes = this.heldBytes - this.#changeBytes;
    const competingBytes = allHeldBytes() - (uplink.isFull() ? 0 : this.heldBytes);
    return bytes >= maxWindowBytes || (bytes > 0 && competingBytes >= maxHeldWindows * uplink.windowBytes);
  }

  get isBegun(): boolean {
    return this.#first?.isBegun === true;
  }

  /** Whether the receiver has ignored a request and its repetition, and so may have failed. */
  get isSilent(): boolean {
    return this.#ports.clock.now() - this.#unansweredSinceMs > 2 * repeatMs;
  }

  get isQueued(): boolean {
    return this.heldBytes > 0 && this.#ports.clock.now() < this.#queuedUntilMs;
  }

  /** Whether a new flow would behave alike. */
  get isIdle(): boolean {
    return this.heldBytes === 0 && this.#ports.clock.now() - (this.#request?.atMs ?? -Infinity) > 2 * allowanceMs;
  }

  /** The usual path. @returns whether the bytes may be sent now. The caller then calls `sent`. */
  take(bytes: number): boolean {
    return this.heldBytes === 0 && this.#spend(bytes, bytes, this.#ports.clock.now());
  }

  sent(bytes: number): void {
    this.#ports.uplink.sent(bytes);
    this.#askIfDue(this.#ports.clock.now());
  }

  /** Whether a parcel that cannot pass holds a message of the lane. */
  hasLane(lane: string): boolean {
    return this.#lanes.has(lane);
  }

  /** Queues a parcel. Call `advance` after the last one. */
  add(parcel: Parcel): void {
    this.#parcels.add(parcel);
    if (parcel.mayPass) this.#passing.add(parcel);
    this.#count(parcel, 1);
  }

  /** Sends what the credit and the allowance cover, and asks for more. */
  advance(): void {
    const { clock, uplink, isConnected } = this.#ports;
    if (!isConnected()) return;
    const nowMs = clock.now();
    const sends: (() => void)[] = [];
    let bytes = 0;
    const takeFrom = (parcels: Set<Parcel>, mayUseCredit: boolean): void => {
      for (const parcel of parcels) {
        this.#expire(parcel, nowMs);
        while (parcels.has(parcel)) {
          const { frameBytes, isBegun } = parcel;
          // A message in parts begins only if its receiver has room for all of it.
          const needed = isBegun || parcel === this.#request?.first ? frameBytes : parcel.bytes;
          if (!this.#spend(frameBytes, mayUseCredit ? needed : Infinity, nowMs, bytes)) return;
          bytes += frameBytes;
          sends.push(parcel.takeFrame(nowMs));
          if (parcel.isSent) this.#remove(parcel);
        }
      }
    };
    takeFrom(this.#passing, false);
    takeFrom(this.#parcels, true);
    if (bytes > 0) this.#ports.sending(bytes);
    for (const send of sends) send();
    uplink.sent(bytes);
    if (this.heldBytes > 0 && uplink.isFull()) uplink.wait(this);
    this.#askIfDue(nowMs);
  }

  answered({ kind, creditBytes, allowanceBytes = maxAllowanceBytes, mark }: Answer): void {
    const request = this.#request as Request;
    const nowMs = this.#ports.clock.now();
    const allowance = this.#allowance;
    if (this.#unansweredSinceMs <= nowMs) this.roundTripMs = Math.min(2 * repeatMs, nowMs - this.#unansweredSinceMs);
    this.#unansweredSinceMs = Infinity;
    if (kind === "wait") this.#queuedUntilMs = nowMs + 2 * repeatMs;
    allowance.arrivedBytes = Math.max(allowance.arrivedBytes, Math.min(mark ?? Infinity, request.mark));
    allowance.bytes = Math.min(allowanceBytes, maxAllowanceBytes);
    allowance.untilMs = nowMs + allowanceMs;
    if (request.state !== "admitted" && kind === "admitted") {
      // A receiver of 0.10.0 admits a whole message, and takes smaller ones without a limit.
      // Changes are dropped if they wait, so they get the window that their own pace has shown.
      const bytes = creditBytes ?? request.bytes + (this.#changeBytes > 0 ? this.#sent.bytes : minWindowBytes);
      if (bytes >= this.#credit.bytes) this.#credit = { ...this.#credit, bytes, untilMs: nowMs + repeatMs };
    }
    if (request.state !== "admitted") request.state = kind === "wait" ? "waiting" : "admitted";
    if (kind === "refused") this.dropWhile(() => true, "senders");
    if (this.heldBytes > 0) this.advance();
  }

  /** Takes the report that the receiver is not there. @returns the parcels that were held. */
  absent(): Parcel[] {
    const parcels = [...this.#parcels];
    for (const parcel of parcels) this.#remove(parcel);
    this.answered({ kind: "admitted", ticket: 0, creditBytes: 0, allowanceBytes: minAllowanceBytes });
    return parcels;
  }

  withdraw(type: "request" | "ringRequest", id: number): boolean {
    for (const parcel of this.#parcels) {
      if (parcel.remove((message) => message.type === type && message.id === id).length === 0) continue;
      if (parcel.isEmpty) this.#remove(parcel);
      return true;
    }
    return false;
  }

  /** Gives up the late messages, and repeats a request. */
  tick(): void {
    const nowMs = this.#ports.clock.now();
    for (const parcel of this.#parcels) this.#expire(parcel, nowMs);
    this.advance();
  }

  /** Repeats the request, which a broken connection may have lost, like the parts of a begun message. */
  reconnected(): void {
    this.dropWhile(({ isBegun }) => isBegun, "late");
    if (this.#request !== undefined && this.#request.state !== "admitted") this.#ask(this.#ports.clock.now());
    if (this.heldBytes > 0) this.advance();
  }

  /** Gives up parcels, from the oldest on. */
  dropWhile(goesOn: (parcel: Parcel) => boolean, why: Withholding): void {
    for (const parcel of this.#parcels) {
      if (!goesOn(parcel)) return;
      this.#remove(parcel);
      this.giveUp(parcel, why);
    }
  }

  /** Reports the messages of a parcel that is not held. */
  giveUp(parcel: Parcel, why: Withholding): void {
    const messages = parcel.remove(() => true);
    this.#ports.withheld(parcel.channel, messages, why);
  }

  /** Sends the small parcels, drops the others, and frees the sender's place. */
  close(): void {
    const nowMs = this.#ports.clock.now();
    for (const parcel of this.#passing) {
      this.#expire(parcel, nowMs);
      while (!parcel.isEmpty && !parcel.isSent) parcel.takeFrame(nowMs)();
    }
    const hasPlace = this.heldBytes > 0 || this.#credit.bytes > 0;
    for (const parcel of this.#parcels) this.#remove(parcel);
    if (hasPlace && this.#request !== undefined) this.#ports.ask({ ...this.#request, bytes: 0 });
  }

  get #first(): Parcel | undefined {
    return this.#parcels.values().next().value;
  }

  #creditLeft(nowMs: number): number {
    return nowMs < this.#credit.untilMs ? this.#credit.bytes - this.#credit.usedBytes : 0;
  }

  #allowanceBytes(nowMs: number): number {
    return nowMs < this.#allowance.untilMs ? this.#allowance.bytes : minAllowanceBytes;
  }

  /**
   * Pays for a frame. Only the least allowance passes a full uplink.
   * @param neededBytes the credit that must be left. @param takenBytes the bytes that the uplink has not counted yet.
   */
  #spend(bytes: number, neededBytes: number, nowMs: number, takenBytes = 0): boolean {
    const allowance = this.#allowance;
    const isFull = this.#ports.uplink.isFull(takenBytes);
    const allowed = isFull ? minAllowanceBytes : this.#allowanceBytes(nowMs);
    if (!isFull && neededBytes <= this.#creditLeft(nowMs)) this.#credit.usedBytes += bytes;
    else if (allowance.sentBytes - allowance.arrivedBytes + bytes <= allowed) allowance.sentBytes += bytes;
    else return false;
    this.#sent.passed(bytes);
    return true;
  }

  #askIfDue(nowMs: number): void {
    const request = this.#request;
    const { sentBytes, arrivedBytes, untilMs } = this.#allowance;
    const left = this.#creditLeft(nowMs);
    const first = this.heldBytes > 0 ? this.#first : undefined;
    const isSpent = sentBytes > arrivedBytes;
    let isDue: boolean;
    if (request !== undefined && request.state !== "admitted")
      isDue = nowMs - request.atMs >= repeatMs || (request.state === "waiting" && sentBytes > request.mark);
    // Credit that only waits for the uplink is kept.
    else if (first !== undefined)
      isDue = !this.#ports.uplink.isFull() || left < first.frameBytes || (isSpent && this.#passing.size > 0);
    else {
      const allowed = this.#allowanceBytes(nowMs);
      // The request waits behind the data that is on its way, so it leaves while most of the credit is there.
      const isLow = left + allowed - sentBytes + arrivedBytes < 0.75 * this.#credit.bytes + allowed / 2;
      isDue =
        isLow || untilMs - nowMs < allowanceMs / 2 || (request?.first !== undefined && this.#credit.usedBytes > 0);
    }
    if (isDue) this.#ask(nowMs);
  }

  #ask(nowMs: number): void {
    const last = this.#request;
    const first = this.#first;
    const isNew = last === undefined || last.state === "admitted";
    // A sender that waits gives back the credit that is too small for it.
    if (isNew)
      this.#credit = { ...this.#credit, bytes: first === undefined ? this.#creditLeft(nowMs) : 0, usedBytes: 0 };
    const { recentBytes } = this.#sent;
    this.#request = {
      ticket: isNew ? this.#ports.drawTicket() : last.ticket,
      bytes: Math.min(maxMessageBytes, first?.bytes ?? 1),
      nextBytes: first?.frameBytes ?? 0,
      heldBytes: this.heldBytes,
      keptBytes: this.#credit.bytes,
      spareBytes: recentBytes > minAllowanceBytes ? recentBytes : 0,
      isBegun: first?.isBegun === true,
      mark: this.#allowance.sentBytes,
      atMs: nowMs,
      first,
      state: "sent",
    };
    this.#unansweredSinceMs = Math.min(this.#unansweredSinceMs, nowMs);
    this.#ports.ask(this.#request);
  }

  #expire(parcel: Parcel, nowMs: number): void {
    const late = parcel.removeLate(nowMs);
    if (late.length === 0) return;
    if (parcel.isEmpty) this.#remove(parcel);
    this.#ports.withheld(parcel.channel, late, "late");
  }

  #remove(parcel: Parcel): void {
    this.#parcels.delete(parcel);
    this.#passing.delete(parcel);
    this.#count(parcel, -1);
  }

  #count({ bytes, lanes, mayPass }: Parcel, sign: 1 | -1): void {
    for (const lane of mayPass ? [] : lanes) {
      const count = (this.#lanes.get(lane) ?? 0) + sign;
      if (count > 0) this.#lanes.set(lane, count);
      else this.#lanes.delete(lane);
    }
    this.heldBytes += sign * bytes;
    if (lanes.includes(changesLane)) this.#changeBytes += sign * bytes;
    this.#ports.held(sign * bytes);
  }
}
