/** Lists the calls of Node.js that write files, start processes or reach the network, and what each does when blocked. */
import { createRequire } from "node:module";

export interface BlockedCall {
  readonly self: unknown;
  readonly args: readonly unknown[];
  readonly error: Error;
  /** Calls `fail` later if a module is still loading then, because its top-level `await` may wait for this call. */
  readonly ifAwaited: (fail: (error: Error) => void) => void;
  /** Whether a call that must have a result may return an inert one. */
  readonly allowsInert: (() => boolean) | undefined;
}

export interface SideEffect {
  readonly owner: object | undefined;
  readonly method: string;
  /** The name of the call in reports. */
  readonly name: string;
  /** Returns the result of a blocked call. */
  readonly instead: Substitute;
  readonly applies: ((args: readonly unknown[]) => boolean) | undefined;
}

type Substitute = (call: BlockedCall) => unknown;

interface Emitter {
  emit(event: string, error: Error): void;
}

/** Returns a part of a module of Node.js, such as `net.Socket.prototype`. A test runner's mock may lack it. */
export function builtinAt(path: string): object | undefined {
  const [module, ...names] = path.split(".");
  const exports = createRequire(process.execPath)(`node:${module}`) as object;
  return names.reduce<object | undefined>((owner, name) => owner && Reflect.get(owner, name), exports);
}

const nothing: Substitute = () => undefined;
const resolved: Substitute = () => Promise.resolve();

/** A rejection would fail the user's test run if nobody handles it, so the promise stays pending. */
const pending: Substitute = ({ ifAwaited }) => new Promise((_, reject) => ifAwaited(reject));

/** A made-up result would end in the assertions of a test, so a call that must return one throws. */
function refused(inert: Substitute): Substitute {
  return (call) => {
    if (call.allowsInert?.() === true) return inert(call);
    throw call.error;
  };
}

const noOutput: Substitute = ({ args }) => {
  const { encoding } = Object(args.at(-1)) as { readonly encoding?: string | null };
  return (encoding ?? "buffer") === "buffer" ? Buffer.alloc(0) : "";
};

/** The descriptor is open only for reading, so nothing can be written through it. */
const nullDevice: Substitute = () => (builtinAt("fs.openSync") as (path: unknown) => number)(builtinAt("os.devNull"));

const allWritten: Substitute = ({ args: [, data] }) =>
  [data].flat().reduce<number>((sum, part) => sum + Buffer.byteLength(part as string), 0);

const idleThread: Substitute = () => {
  const Events = builtinAt("events") as new () => object;
  return Object.assign(new Events(), { postMessage: nothing, ref: nothing, unref: nothing, terminate: resolved });
};

const unanswered: Substitute = ({ args, ifAwaited }) => {
  const callback = args.at(-1);
  if (typeof callback === "function") ifAwaited((error) => callback(error));
};

const idle: Substitute = ({ self, ifAwaited }) => {
  ifAwaited((error) => (self as Emitter).emit("error", error));
  return self;
};

/** A socket buffers its writes while it connects. */
const connecting: Substitute = (call) => Object.assign(idle(call) as object, { connecting: true });

const unstarted: Substitute = (call) => {
  const Stream = builtinAt("stream.PassThrough") as new () => object;
  const streams = { stdin: new Stream(), stdout: new Stream(), stderr: new Stream() };
  // The handle of a process that never started has the pid 0, and `kill` would signal the whole process group.
  Object.assign(idle(call) as object, streams, { _handle: null, send: () => false });
};

const failedRun: Substitute = ({ error }) => ({ error, status: null, signal: null, stdout: "", stderr: "" });

const isNoStandardStream = ([file]: readonly unknown[]): boolean => file !== 1 && file !== 2;

/** The constants are read at once, because under Jest the wrappers outlive the test file, whose `require` then fails. */
function writeDetector(): SideEffect["applies"] {
  const {
    O_WRONLY = 0,
    O_RDWR = 0,
    O_CREAT = 0,
    O_TRUNC = 0,
  } = (builtinAt("fs.constants") ?? {}) as Record<string, number>;
  return ([, flags]) => {
    if (typeof flags === "number") return (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) !== 0;
    return typeof flags === "string" && /[wa+]/.test(flags);
  };
}

const fileChanges =
  "appendFile chmod chown copyFile cp fchmod fchown ftruncate futimes lchmod lchown link lutimes mkdir rename rm " +
  "rmdir symlink truncate unlink utimes writeFile";

function calls(path: string, methods: string, instead: Substitute, applies?: SideEffect["applies"]): SideEffect[] {
  const owner = builtinAt(path);
  const prefix = path.replace(/\.[A-Z].*/, "");
  return methods.split(" ").map((method) => ({ owner, method, name: `${prefix}.${method}`, instead, applies }));
}

export function sideEffects(): SideEffect[] {
  const lookups = Object.keys(builtinAt("dns") ?? {})
    .filter((name) => /^(lookup|resolve|reverse)/.test(name))
    .join(" ");
  const opensForWriting = writeDetector();
  const unsent: Substitute = (call) => idle({ ...call, self: call.args[0] });
  return [
    ...calls("fs", fileChanges.replaceAll(/\w+/g, "$&Sync"), nothing, isNoStandardStream),
    ...calls(
      "fs",
      "mkdtempSync",
      refused(({ args: [prefix] }) => `${String(prefix)}inert`),
    ),
    ...calls("fs", "writeSync writevSync", refused(allWritten), isNoStandardStream),
    ...calls("fs", `${fileChanges} mkdtemp write writev`, unanswered, isNoStandardStream),
    ...calls("fs", "openSync", refused(nullDevice), opensForWriting),
    ...calls("fs", "open", unanswered, opensForWriting),
    ...calls("fs.promises", fileChanges, resolved),
    ...calls("fs.promises", "mkdtemp", pending),
    ...calls("fs.promises", "open", pending, opensForWriting),
    ...calls("child_process", "execSync execFileSync", refused(noOutput)),
    ...calls("child_process", "spawnSync", failedRun),
    ...calls("child_process.ChildProcess.prototype", "spawn", unstarted),
    ...calls("process", "kill", nothing, ([, signal]) => signal !== 0),
    // A thread has modules of its own, in which nothing is blocked.
    ...calls("worker_threads", "Worker", refused(idleThread)),
    ...calls("net.Socket.prototype", "connect", connecting),
    ...calls("net.Server.prototype", "listen", idle),
    // An agent can reuse a connection that is already open.
    ...calls("http.Agent.prototype", "addRequest", unsent).map((call) => ({ ...call, name: "http.request" })),
    ...calls("dgram.Socket.prototype", "bind connect send", idle),
    ...["dns", "dns.Resolver.prototype"].flatMap((path) => calls(path, lookups, unanswered)),
    ...["dns.promises", "dns.promises.Resolver.prototype"].flatMap((path) => calls(path, lookups, pending)),
    { owner: globalThis, method: "fetch", name: "fetch", instead: pending, applies: undefined },
  ];
}
