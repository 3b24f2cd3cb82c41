/** Held messages that travel together: small ones in one frame, or a large one in parts. */
import type { Message } from "#protocol/messages";
import type { Channel } from "#protocol/ports";
import { afterWaiting, dataBytes, frameOverheadBytes, laneOf, maxWaitMs, mustFollow } from "./data-messages.ts";
import { maxAllowanceBytes, minAllowanceBytes } from "./signals.ts";

/** A held message is cut to this size, so that a slow link gets it in small steps. */
export const maxHeldFrameBytes = 128 * 1024;
/** A shorter wait is not worth encoding a request again. */
const notableWaitMs = 50;

/** Frames that have their numbers, from `first` on, but were not sent yet. */
export interface Frames {
  readonly first: number;
  readonly count: number;
  /** @param messages replaces the frames' content if it is given, which it is only with the first frame. */
  send(index: number, messages?: readonly Message[]): void;
}

export interface Group {
  readonly messages: Message[];
  readonly mayPass: boolean;
  bytes: number;
}

/** Groups messages. A small one may pass, unless it follows another in its lane. */
export function groupsOf(messages: readonly Message[], isHeld: (lane: string) => boolean): Group[] {
  const groups: Group[] = [];
  const lanes = new Set<string | undefined>();
  const last = new Map<boolean, Group>();
  for (const message of messages) {
    const bytes = dataBytes(message);
    const mayPass = isSmall(message, (lane) => lanes.has(lane) || isHeld(lane));
    // A message joins no group that stands before a passing one, which may have the same lane.
    if (mayPass) last.delete(false);
    else lanes.add(laneOf(message));
    let group = last.get(mayPass);
    if (group === undefined || group.bytes + bytes > (mayPass ? minAllowanceBytes : maxHeldFrameBytes)) {
      groups.push((group = { messages: [], mayPass, bytes: frameOverheadBytes }));
      last.set(mayPass, group);
    }
    group.messages.push(message);
    group.bytes += bytes;
  }
  return groups;
}

/** A client's requests stay in one frame, because the report of an undelivered one must say which were not executed. */
export function groupOfAll(messages: Message[], isHeld: (lane: string) => boolean): Group {
  const bytes = messages.reduce((sum, message) => sum + dataBytes(message), frameOverheadBytes);
  return { messages, bytes, mayPass: bytes <= maxAllowanceBytes && messages.every((one) => isSmall(one, isHeld)) };
}

function isSmall(message: Message, isHeld: (lane: string) => boolean): boolean {
  const lane = laneOf(message);
  if (mustFollow(message) || (lane !== undefined && isHeld(lane))) return false;
  return frameOverheadBytes + dataBytes(message) <= minAllowanceBytes;
}

export class Parcel {
  readonly channel: Channel;
  readonly frames: Frames;
  readonly bytes: number;
  readonly frameBytes: number;
  readonly mayPass: boolean;
  readonly lanes: readonly string[];
  readonly #sinceMs: number;
  #messages: readonly Message[];
  #hasLostSome = false;
  #sentFrames = 0;

  constructor({ messages, mayPass, bytes }: Group, channel: Channel, frames: Frames, nowMs: number) {
    this.channel = channel;
    this.frames = frames;
    this.frameBytes = Math.ceil(bytes / frames.count);
    this.bytes = this.frameBytes * frames.count;
    this.mayPass = mayPass;
    this.lanes = messages.flatMap((message) => laneOf(message) ?? []);
    this.#sinceMs = nowMs;
    this.#messages = messages;
  }

  get isBegun(): boolean {
    return this.#sentFrames > 0;
  }

  get isSent(): boolean {
    return this.#sentFrames === this.frames.count;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  /** Counts the next frame as sent. @returns the function that sends it. */
  takeFrame(nowMs: number): () => void {
    const index = this.#sentFrames++;
    const heldMs = nowMs - this.#sinceMs;
    const isChanged = index === 0 && (this.#hasLostSome || heldMs >= notableWaitMs);
    const messages = isChanged ? this.#messages.map((message) => afterWaiting(message, heldMs)) : undefined;
    return () => this.frames.send(index, messages);
  }

  /** Removes messages that the receiver can then never get: a message in parts counts only with its last one. */
  remove(isMeant: (message: Message) => boolean): readonly Message[] {
    if (this.isBegun && this.#messages.length > 1) return [];
    const removed = this.#messages.filter(isMeant);
    if (removed.length === 0) return removed;
    this.#messages = this.#messages.filter((message) => !removed.includes(message));
    this.#hasLostSome = true;
    return removed;
  }

  removeLate(nowMs: number): readonly Message[] {
    return this.remove((message) => nowMs - this.#sinceMs >= maxWaitMs(message, this.isBegun));
  }
}
