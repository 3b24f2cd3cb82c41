/**
 * Calls esbuild synchronously, as `require` needs it. esbuild runs in a thread of its own, because it does not start
 * among the globals of jsdom. Only that thread imports it.
 */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { distPath } from "#common/dist-path";
import { awaitReply } from "#common/thread-signal";
import type { Compiled } from "./compile.ts";
import { beat } from "../../engine/heartbeat.ts";
import { unblocked } from "../../side-effects/block.ts";

export type CompilerCall =
  | { readonly type: "resolve"; readonly name: string; readonly folder: string }
  | { readonly type: "compile"; readonly path: string; readonly isPackage: boolean }
  | { readonly type: "close" };

export interface CompilerReply {
  readonly value?: unknown;
  readonly failure?: { readonly message: string; readonly loc: object | undefined };
}

const replyTimeoutMs = 120_000;

/** The compilers of the running command, by their conditions. */
let shared: Map<string, Compiler> | undefined;

/** Lets all loads of `work` share a thread. Its resolver remembers what it has read, so `work` must not watch files. */
export async function withOneCompiler<T>(work: () => Promise<T>): Promise<T> {
  if (shared !== undefined) return work();
  const compilers = (shared = new Map<string, Compiler>());
  try {
    return await work();
  } finally {
    shared = undefined;
    for (const compiler of compilers.values()) compiler.close();
  }
}

export function compilerFor(conditions: readonly string[]): Compiler {
  const compiler = shared?.get(conditions.join()) ?? new Compiler(conditions);
  shared?.set(conditions.join(), compiler);
  return compiler;
}

export class Compiler {
  readonly #conditions: readonly string[];
  #thread: { readonly port: MessagePort; readonly signal: Int32Array } | undefined;

  constructor(conditions: readonly string[]) {
    this.#conditions = conditions;
  }

  /** Returns the real path of the file that `name` means in a file of `folder`, or null. */
  resolve(name: string, folder: string): string | null {
    return this.#call({ type: "resolve", name, folder }) as string | null;
  }

  /** @throws Error with `loc`, the place of a syntax error. */
  compile(path: string, isPackage: boolean): Compiled {
    return this.#call({ type: "compile", path, isPackage }) as Compiled;
  }

  /** Ends the thread, unless it is still shared. A later call starts another one. */
  close(): void {
    if (this.#thread === undefined || shared?.get(this.#conditions.join()) === this) return;
    try {
      this.#call({ type: "close" });
    } finally {
      this.#thread = undefined;
    }
  }

  #start(): { port: MessagePort; signal: Int32Array } {
    const { port1, port2 } = new MessageChannel();
    const signal = new Int32Array(new SharedArrayBuffer(4));
    const workerData = { port: port2, signal, conditions: this.#conditions };
    const path = distPath("coverage/project/loader/compiler-thread.js");
    new Worker(path, { execArgv: [], workerData, transferList: [port2] }).unref();
    return { port: port1, signal };
  }

  #call(call: CompilerCall): unknown {
    const { port, signal } = (this.#thread ??= unblocked(() => this.#start()));
    port.postMessage(call);
    const reply = awaitReply(() => receiveMessageOnPort(port), signal, replyTimeoutMs) as CompilerReply | undefined;
    beat();
    if (reply === undefined) {
      this.#thread = undefined;
      throw new Error(`esbuild has not answered in ${replyTimeoutMs / 1000} s`);
    }
    if (reply.failure !== undefined) throw Object.assign(new Error(reply.failure.message), { loc: reply.failure.loc });
    return reply.value;
  }
}
