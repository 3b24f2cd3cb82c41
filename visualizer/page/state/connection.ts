/**
 * The page's WebSocket. It reconnects automatically, sends requests to the server, and reports its state for display.
 */
import { effect } from "@preact/signals";
import type { Json } from "#protocol/trace";
import type { ChartView, Drawing } from "../../chart/drawing.ts";
import type { Chronicled } from "../../episodes/chronicle-view.ts";
import { StreamHistory } from "../../history/history.ts";
import {
  type AskChronicle,
  closeCodes,
  type CountsFrame,
  type DoneFrame,
  type Found,
  type Layout,
  type LineQuery,
  maxPageFrameBytes,
  type PageFrame,
  type ServerFrame,
  streamVersion,
  type Window,
} from "../../history/stream.ts";
import { forgetWorld, isSettled, lacks, phase, take, useServer } from "./model.ts";

/** The server sends something each second: after this long the connection is dead. */
const deadAfterMs = 5000;
const retryMs = 2000;
const settledAfterMs = 4000;
const answerWithinMs = 20_000;
/** The timeout for a layout. It is long, because the server computes layouts one at a time, each with its own limit. */
const layoutWithinMs = 300_000;

let socket: WebSocket | null = null;

// The nodes get time to answer whenever the page can hear them again.
effect(() => {
  isSettled.value = false;
  if (phase.value !== "open" || lacks.value !== "") return undefined;
  const timer = setTimeout(() => (isSettled.value = true), settledAfterMs);
  return () => clearTimeout(timer);
});

export function connect(): void {
  const opened = new WebSocket(`ws://${location.host}/stream`);
  socket = opened;
  let dog: ReturnType<typeof setTimeout> | undefined;
  const expectMore = (): void => {
    clearTimeout(dog);
    dog = setTimeout(() => opened.close(), deadAfterMs);
  };
  opened.addEventListener("message", (event) => {
    expectMore();
    const frame = JSON.parse(String(event.data)) as ServerFrame | Chronicled;
    if (frame.type === "hello" && frame.version !== streamVersion) {
      phase.value = "outdated";
      opened.close();
      return;
    }
    if (frame.type === "snapshot") phase.value = "open";
    if ("id" in frame) settle(frame);
    else take(frame);
  });
  opened.addEventListener("close", (event) => {
    clearTimeout(dog);
    for (const { fail } of waiting.values()) fail(new Error("The connection to the inspector was lost."));
    waiting.clear();
    // No pane may see the empty world of an open page.
    if (["open", "connecting"].includes(phase.peek())) phase.value = "unreachable";
    forgetWorld();
    void retry(event.code);
  });
  expectMore();
}

async function retry(code: number): Promise<void> {
  if (phase.peek() === "outdated") return;
  if (code === closeCodes.tooManyPages) {
    phase.value = "full";
    return;
  }
  const session = await fetch("/session").then(
    (response) => response.status,
    () => 0,
  );
  phase.value = session === 401 || session === 403 ? "refused" : "unreachable";
  // A refused page does not reconnect, because a restarted server has a new key and needs its new address.
  if (phase.peek() !== "refused") setTimeout(connect, retryMs);
}

// ----------------------------------------------------------------------------------------------------------- questions

type ServerAnswer = Window | Found | Chronicled | CountsFrame | DoneFrame | Layout;

interface PendingQuestion {
  done(answer: ServerAnswer): void;
  fail(error: Error): void;
}

const waiting = new Map<number, PendingQuestion>();
let lastId = 0;

function settle(answer: ServerAnswer): void {
  const asked = waiting.get(answer.id);
  waiting.delete(answer.id);
  asked?.done(answer);
}

type PageQuestion = PageFrame extends infer Frame ? (Frame extends PageFrame ? Omit<Frame, "id"> : never) : never;

/** Unlike `LOST`, the code of this error says that the inspector has done nothing. */
function notSent(code: string, reason: string): Error {
  return Object.assign(new Error(`${reason} Nothing was sent.`), { code });
}

function ask(question: PageQuestion, withinMs = answerWithinMs): Promise<ServerAnswer> {
  lastId += 1;
  const id = lastId;
  return new Promise((resolve, reject) => {
    if (socket?.readyState !== WebSocket.OPEN) {
      reject(notSent("UNAVAILABLE", "The page is not connected to the inspector."));
      return;
    }
    const text = JSON.stringify({ ...question, id });
    if (new TextEncoder().encode(text).length > maxPageFrameBytes) {
      reject(notSent("INVALID_ARGUMENT", `The page sends at most ${maxPageFrameBytes} bytes at once.`));
      return;
    }
    const timer = setTimeout(() => {
      waiting.delete(id);
      reject(new Error(`The inspector did not answer within ${withinMs / 1000} s. Try again.`));
    }, withinMs);
    waiting.set(id, {
      done: (answer) => {
        clearTimeout(timer);
        resolve(answer);
      },
      fail: (error) => {
        clearTimeout(timer);
        reject(error);
      },
    });
    socket.send(text);
  });
}

useServer(async (what) => {
  const answer = await ask({ type: "window", ...what });
  if (answer.type !== "window" || answer.serial === 0) return null;
  return { serial: answer.serial, history: new StreamHistory(answer.base, answer.entries) };
});

export async function askCounts(of: "here" | "file"): Promise<CountsFrame> {
  const answer = await ask({ type: "counts", of });
  if (answer.type !== "counts") throw new Error("The inspector answered something else.");
  return answer;
}

/** @returns null if the inspector does not answer. */
export async function askSearch(query: LineQuery, after: number): Promise<Found | null> {
  const answer = await ask({ type: "search", query, after }).catch(() => null);
  return answer?.type === "search" ? answer : null;
}

/** @returns null if the inspector does not answer. */
export async function askChronicle(question: Omit<AskChronicle, "type" | "id">): Promise<Chronicled | null> {
  const answer = await ask({ type: "chronicle", ...question }).catch(() => null);
  return answer?.type === "chronicle" ? answer : null;
}

export const askMermaid = (machine: string) => ask({ type: "mermaid", machine }) as Promise<DoneFrame>;

/** Requests a layout, and never rejects. @returns null if the server has none. */
export async function askLayout(machine: string, view: ChartView): Promise<Drawing | null> {
  const answer = await ask({ type: "layout", machine, view }, layoutWithinMs).catch(() => null);
  return answer?.type === "layout" ? answer.drawing : null;
}

/** The result or the error of a command. */
export interface CommandOutcome {
  readonly ok: boolean;
  readonly result: Json;
  readonly code: string;
  readonly message: string;
}

/** Sends a command. It never rejects, because a failure is returned as an outcome. */
export async function command(
  name: string,
  args: Readonly<Record<string, Json>>,
  withinMs = answerWithinMs,
): Promise<CommandOutcome> {
  try {
    const answer = await ask({ type: "command", name, args }, withinMs);
    if (answer.type === "done") return answer;
    return { ok: false, result: null, code: "FAILED", message: "The inspector answered something else." };
  } catch (error) {
    const { code = "LOST", message } = error as Error & { readonly code?: string };
    return { ok: false, result: null, code, message };
  }
}
