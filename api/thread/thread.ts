/** Runs a node in a worker thread, for `startNode({ thread: true })`, so that the application's code cannot block it. This is the parent's side. */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { distPath } from "#common/dist-path";
import { type ErrorCode, QuorateError } from "#common/errors";
import { awaitReply } from "#common/thread-signal";
import { onAbort } from "#common/waits";
import { checkOptions } from "#services/rpc/arguments";
import type { CallOptions, NodeOptions, NodeStatus, QuorateNode } from "#services/types/public-types";

/** The methods that are forwarded to the worker as messages. */
export type ThreadCall = Exclude<keyof QuorateNode, "name" | "status">;

export type ToThread =
  | { readonly type: "call"; readonly id: number; readonly call: ThreadCall; readonly args: readonly unknown[] }
  | { readonly type: "abort"; readonly id: number };

export interface ThreadError {
  readonly code: ErrorCode;
  readonly message: string;
}

/** The worker's reply to a call. The reply with id 0 reports whether the node started. */
export interface FromThread {
  readonly id: number;
  readonly error: ThreadError | null;
  /** The result of `whenRemoved`. */
  readonly reason?: ThreadError;
  /** The result of `metrics`. */
  readonly text?: string;
}

export interface ThreadData {
  readonly options: NodeOptions;
  /** The port for `status()`. That call is synchronous, so the parent blocks on `statusReady` until the worker has replied. */
  readonly statusPort: MessagePort;
  readonly statusReady: Int32Array;
}

const statusTimeoutMs = 5000;

export const errorOf = ({ code, message }: ThreadError): QuorateError => new QuorateError(code, message);

type ReplyHandler = (reply: Omit<FromThread, "id">) => void;

/** @throws QuorateError as `startNode` does. */
export async function startInThread({ thread: _thread, ...options }: NodeOptions): Promise<QuorateNode> {
  const { modifiers, vnodeCommands, log, connection, nats } = options;
  const backend = typeof options.backend === "function" ? options.backend : undefined;
  const withFunctions = {
    modifiers,
    vnodeCommands,
    log,
    connection,
    backend,
    nats: holdsFunction(nats) ? nats : undefined,
  };
  for (const [option, value] of Object.entries(withFunctions))
    if (value !== undefined)
      throw new QuorateError(
        "CONFIG",
        `no other thread can run the functions of ${option}: leave out thread or ${option}`,
      );
  const node = new ThreadNode(options);
  await node.started;
  return node;
}

/** Looks at `nats` and its fields, such as `authenticator` and `tls.checkServerIdentity`. */
function holdsFunction(nats: object | undefined): boolean {
  const fields = (value: unknown): unknown[] =>
    ArrayBuffer.isView(value) ? [] : Object.values(Object(value) as object);
  return fields(nats).some((value) => [value, ...fields(value)].some((one) => typeof one === "function"));
}

class ThreadNode implements QuorateNode {
  readonly name: string;
  readonly started: Promise<void>;
  readonly #worker: Worker;
  readonly #pending = new Map<number, ReplyHandler>();
  readonly #status = new MessageChannel();
  readonly #statusReady = new Int32Array(new SharedArrayBuffer(4));
  /** The replies to calls of `status` that have timed out arrive before the current one. */
  #statusesOwed = 0;
  #lastStatus: NodeStatus | undefined;
  #lastId = 0;
  #ended: ThreadError | null = null;
  #stopping: Promise<void> | undefined;

  constructor(options: NodeOptions) {
    this.name = options.name;
    const { port1: own, port2: statusPort } = this.#status;
    own.unref();
    const workerData: ThreadData = { options, statusPort, statusReady: this.#statusReady };
    this.#worker = new Worker(distPath("api/thread/worker.js"), {
      workerData,
      transferList: [statusPort],
      // Do not pass the parent's Node.js flags to the worker. Flags such as `-e` do not apply to it.
      execArgv: [],
    });
    this.#worker.on("message", ({ id, ...reply }: FromThread) => {
      this.#pending.get(id)?.(reply);
      this.#pending.delete(id);
    });
    // Without a listener, an error in the worker would crash this process.
    this.#worker.on("error", (error) => this.#rejectAll(`the thread of ${this.name} failed: ${error.message}`));
    this.#worker.on("exit", () => this.#rejectAll(`${this.name} is stopped`));
    this.started = new Promise((resolve, reject) => {
      this.#pending.set(0, ({ error }) => (error === null ? resolve() : reject(errorOf(error))));
    });
  }

  status(): NodeStatus {
    if (this.#ended === null) {
      const { port1 } = this.#status;
      port1.postMessage(null);
      for (this.#statusesOwed += 1; this.#statusesOwed > 0; this.#statusesOwed -= 1) {
        const status = awaitReply(() => receiveMessageOnPort(port1), this.#statusReady, statusTimeoutMs);
        if (status === undefined) break;
        this.#lastStatus = status as NodeStatus;
      }
    }
    if (this.#lastStatus === undefined) throw new QuorateError("CLOSED", `the thread of ${this.name} does not answer`);
    return this.#lastStatus;
  }

  enable = (options?: CallOptions) => this.#call("enable", [], options);
  join = (node: string, options?: CallOptions) => this.#call("join", [node], options);
  remove = (node: string, options?: CallOptions) => this.#call("remove", [node], options);
  createEnsemble: QuorateNode["createEnsemble"] = (...[ensemble, config, options]) =>
    this.#call("createEnsemble", [ensemble, config], options);
  ensureEnsemble: QuorateNode["ensureEnsemble"] = (...[ensemble, config, options]) =>
    this.#call("ensureEnsemble", [ensemble, config], options);
  deleteEnsemble = (ensemble: string, options?: CallOptions) => this.#call("deleteEnsemble", [ensemble], options);
  ensureKeyspace: QuorateNode["ensureKeyspace"] = (...[name, config, options]) =>
    this.#call("ensureKeyspace", [name, config], options);
  deleteKeyspace = (name: string, options?: CallOptions) => this.#call("deleteKeyspace", [name], options);
  place: QuorateNode["place"] = (...[ensemble, count, options]) => this.#call("place", [ensemble, count], options);
  updateMembers: QuorateNode["updateMembers"] = (...[ensemble, changes, options]) =>
    this.#call("updateMembers", [ensemble, changes], options);
  whenJoined = (options?: CallOptions) => this.#call("whenJoined", [], options);
  ready = (ensemble: string, options?: CallOptions) => this.#call("ready", [ensemble], options);

  metrics(): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#send("metrics", [], ({ error, text = "" }) => (error === null ? resolve(text) : reject(errorOf(error))));
    });
  }

  whenRemoved(): Promise<QuorateError> {
    return new Promise((resolve) => {
      const onReply: ReplyHandler = ({ reason }) => (reason === undefined ? undefined : resolve(errorOf(reason)));
      this.#send("whenRemoved", [], onReply);
    });
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    if (this.#ended === null) await this.#call("stop", [], undefined);
    await this.#worker.terminate();
  }

  async #call(call: ThreadCall, args: readonly unknown[], options: CallOptions | undefined): Promise<void> {
    checkOptions(options, 1);
    const { signal, ...plain } = options ?? {};
    if (signal?.aborted === true) throw new QuorateError("CANCELLED", `${call} was cancelled before it began`);
    await new Promise<void>((resolve, reject) => {
      const id = this.#send(call, [...args, plain], ({ error }) => {
        removeAbortListener();
        if (error === null) resolve();
        else reject(errorOf(error));
      });
      const removeAbortListener = onAbort(signal, () =>
        this.#worker.postMessage({ type: "abort", id } satisfies ToThread),
      );
    });
  }

  #send(call: ThreadCall, args: readonly unknown[], onReply: ReplyHandler): number {
    this.#lastId += 1;
    const id = this.#lastId;
    this.#pending.set(id, onReply);
    if (this.#ended !== null) queueMicrotask(() => this.#rejectAll(""));
    else this.#worker.postMessage({ type: "call", id, call, args } satisfies ToThread);
    return id;
  }

  /** Fails all pending and future calls with CLOSED, because the worker has ended. */
  #rejectAll(message: string): void {
    this.#ended ??= { code: "CLOSED", message };
    for (const onReply of this.#pending.values()) onReply({ error: this.#ended });
    this.#pending.clear();
  }
}
