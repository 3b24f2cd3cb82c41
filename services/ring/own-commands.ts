/**
 * Runs the application's `vnodeCommands`. Source: riak_core "Quorum Requests", `handle_command`.
 *
 * A handler gets a copy of its vnode's value, and has no way to write it: replicas with one timestamp and different
 * values would never converge. Whatever goes wrong in a handler fails only its own reply.
 */
import { QuorateError } from "#common/errors";
import type { NodeName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import { partitionId } from "#protocol/ring/ring";
import {
  type OwnVnodeCommand,
  refusal,
  stampOf,
  type VnodeBody,
  type VnodeCommand,
} from "#protocol/ring/ring-messages";
import type { Stamp } from "#protocol/ring/ring-stamp";
import type { Settings } from "#protocol/settings";
import { decodeValue, encodeValue } from "../rpc/values/values.ts";
import { maxWaitingBytes } from "../runtime/outbox.ts";
import type { VnodeCommandHandler } from "../types/public-types.ts";
import type { VnodeResponder, Vnodes } from "./vnodes.ts";

export interface OwnCommandsOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly vnodes: Vnodes;
  readonly handlers: Readonly<Record<string, VnodeCommandHandler>>;
  settings(): Settings;
  partitions(): number;
}

/**
 * Each name has this limit for itself, so a handler that hangs blocks no other. A call counts until its handler
 * settles, also after its deadline, because nothing can stop the handler.
 */
const maxRunningCalls = 10_000;
const maxDetailLength = 500;

interface RegisteredCommand {
  readonly handler: VnodeCommandHandler;
  readonly running: Set<{ abort(reason: QuorateError): void }>;
  /** The size of the arguments and values that the running calls hold. */
  bytes: number;
}

interface HandlerCall {
  readonly command: VnodeCommand;
  readonly own: OwnVnodeCommand;
  readonly stored: Uint8Array | null;
  readonly stamp: Stamp | null;
  readonly deadlineMs: number;
}

export class OwnCommands {
  readonly #options: OwnCommandsOptions;
  readonly #registered = new Map<string, RegisteredCommand>();
  #isStopped = false;

  constructor(options: OwnCommandsOptions) {
    this.#options = options;
    for (const [name, handler] of Object.entries(options.handlers))
      this.#registered.set(name, { handler, running: new Set(), bytes: 0 });
  }

  /** `respond` is called at most once, and never while the handler hangs. */
  execute(command: VnodeCommand, own: OwnVnodeCommand, respond: VnodeResponder): void {
    const { clock, vnodes, settings } = this.#options;
    const registered = this.#registered.get(own.name);
    if (registered === undefined) return respond(refusal("unknownCommand"));
    if ((command.value?.length ?? 0) > settings().maxValueBytes) return respond(refusal("tooLarge"));
    const deadlineMs = clock.now() + own.timeoutMs;
    return vnodes.execute({ ...command, op: "get" }, (read) => {
      if (read.kind === "error") return respond(read);
      if (this.#isStopped) return respond(refusal("offline"));
      const isFull = registered.running.size >= maxRunningCalls || registered.bytes >= maxWaitingBytes;
      if (isFull || clock.now() >= deadlineMs) return respond(refusal("busy"));
      const stored = read.kind === "found" ? read.value : null;
      return void this.#run(registered, { command, own, stored, stamp: stampOf(read), deadlineMs }).then(respond);
    });
  }

  stop(): void {
    this.#isStopped = true;
    const reason = new QuorateError("CLOSED", `${this.#options.self} stops`);
    for (const { running } of this.#registered.values()) for (const call of running) call.abort(reason);
  }

  async #run(
    registered: RegisteredCommand,
    { command, own, stored, stamp, deadlineMs }: HandlerCall,
  ): Promise<VnodeBody> {
    const { self, clock, settings, partitions } = this.#options;
    const argument = copyOf(command.value);
    const value = copyOf(stored);
    if (argument === null || value === null) return refusal(value === null ? "damaged" : "malformed");
    const controller = new AbortController();
    const expire = (): void => controller.abort(new QuorateError("TIMEOUT", `the command ${own.name} has timed out`));
    const timer = clock.setTimer(expire, deadlineMs - clock.now());
    const call = {
      abort: (reason: QuorateError): void => {
        clock.clearTimer(timer);
        controller.abort(reason);
      },
    };
    const bytes = (command.value?.length ?? 0) + (stored?.length ?? 0);
    const { handler, running } = registered;
    running.add(call);
    registered.bytes += bytes;
    try {
      const returned = handler({
        bucket: command.bucket,
        key: command.key,
        argument: argument.decoded,
        value: value.decoded,
        partition: partitionId(partitions(), command.partition),
        node: self,
        fallback: own.fallback,
        requestId: own.requestId,
        // Node.js creates the signal at its first use, which costs more than most handlers.
        get signal() {
          return controller.signal;
        },
      });
      // A result may be the handler's own state, so it is encoded before the next call can change it.
      const result = isThenable(returned) ? await returned : returned;
      if (result === undefined) return { kind: "result", value: new Uint8Array(), stamp };
      return { kind: "result", value: encodeValue(result, settings().maxValueBytes), stamp };
    } catch (error) {
      return { kind: "error", reason: "handler", stamp: null, detail: detailOf(error) };
    } finally {
      clock.clearTimer(timer);
      running.delete(call);
      registered.bytes -= bytes;
    }
  }
}

/** Decodes a value that shares no memory with `bytes`. Returns null if they are no value. */
function copyOf(bytes: Uint8Array | null): { readonly decoded: unknown } | null {
  try {
    return { decoded: bytes === null ? undefined : decodeValue(new Uint8Array(bytes), "") };
  } catch {
    return null;
  }
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === "function";
}

/** The other fields of a thrown object stay on the node, because they may hold secrets. */
function textOf(thrown: unknown): string {
  const { message, code } = Object(thrown) as { message?: unknown; code?: unknown };
  if (typeof message === "string") return message;
  const text = String(thrown);
  if (!text.includes("[object Object]") || typeof thrown === "string") return text;
  const hasCode = typeof code === "string" || typeof code === "number";
  return `it has thrown an object without a message${hasCode ? `, with the code ${code}` : ""}`;
}

function detailOf(thrown: unknown): string {
  try {
    return textOf(thrown).slice(0, maxDetailLength).toWellFormed();
  } catch {
    return "it has thrown a value that has no text";
  }
}
