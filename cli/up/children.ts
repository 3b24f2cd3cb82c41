/** Starts the nodes of `quorate up` as child processes, one for each node. */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { distPath } from "#common/dist-path";
import { isErrorCode, QuorateError } from "#common/errors";
import type { NodeFaults } from "../node/fault-bus.ts";
import type { NodeReport } from "../node/parent.ts";
import type { Environment } from "#api/wiring/nats-target";
import { ownProcessGroup, sendSignal, shellWord, stopGracefully } from "./platform.ts";

export interface NodePlan {
  readonly name: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** The URL of the NATS servers, without credentials. */
  readonly url: string;
  /** The arguments after `quorate node`. */
  readonly args: readonly string[];
  /** The variables that are added to this process's environment. */
  readonly environment: Environment;
}

export interface NodeProcess {
  readonly name: string;
  readonly pid: number;
  readonly dataDir: string;
  /** Resolves when the node's peers lead or follow, and rejects if the process ends before that. */
  readonly ready: Promise<void>;
  /** Resolves when the process has ended, with a description of its exit. */
  readonly ended: Promise<string>;
  /** Returns the error that the node reported before it ended, or undefined if it reported none. */
  failure(): QuorateError | undefined;
  /** Asks the node to stop, and kills it if it does not exit in time. */
  stop(): Promise<void>;
  signal(name: "SIGSTOP" | "SIGCONT" | "SIGKILL"): void;
  /** Sets the network faults of this node. */
  setFaults(faults: NodeFaults): void;
}

/** A node may take this long to hand over and flush. */
const stopTimeoutMs = 10_000;
/** How long a start waits for a locked directory. The nodes of a killed `up` stop by themselves, and release it. */
const lockTimeoutMs = 15_000;
const lockPauseMs = 200;

const mainFile = distPath("cli/main.js");

/**
 * Resolves when the process has opened its store.
 * @param awaitsLock whether to wait for a directory that another process has locked.
 * @throws QuorateError with what the node says.
 */
export async function startNodeProcess(plan: NodePlan, awaitsLock: boolean = true): Promise<NodeProcess> {
  const untilMs = performance.now() + (awaitsLock ? lockTimeoutMs : 0);
  for (;;) {
    const node = spawnNode(plan);
    try {
      await node.started;
      return node;
    } catch (error) {
      await node.ended;
      if (!(error instanceof QuorateError) || error.code !== "LOCKED" || performance.now() > untilMs) throw error;
    }
    await delay(lockPauseMs);
  }
}

function spawnNode(plan: NodePlan): NodeProcess & { readonly started: Promise<void> } {
  mkdirSync(join(plan.logFile, ".."), { recursive: true });
  const log = openSync(plan.logFile, "a");
  // The child gets its own process group, so that Ctrl-C reaches only `up`, which stops the nodes in order. The IPC
  // channel tells the node when `up` is gone.
  const child = spawn(process.execPath, [mainFile, "node", ...plan.args], {
    ...ownProcessGroup,
    stdio: ["ignore", log, log, "ipc"],
    env: { ...process.env, ...plan.environment },
  });
  closeSync(log);
  const ended = new Promise<string>((resolve) => {
    // The event is "close", because the child's last output can arrive after "exit".
    child.once("close", (code, signal) => resolve(signal === null ? `exit code ${code}` : signal));
    child.once("error", (error) => resolve(error.message));
  });
  let failure: QuorateError | undefined;
  child.on("message", (message: NodeReport) => {
    if (message.type === "failed")
      failure = new QuorateError(
        isErrorCode(message.code) ? message.code : "CONFIG",
        `${plan.name}: ${message.message}`,
      );
  });
  const reported = (type: "started" | "ready"): Promise<void> => waitForReport(child, plan, type, ended, () => failure);
  const started = reported("started");
  const ready = reported("ready");
  // The callers need not await these promises, so their rejections are marked as handled.
  started.catch(() => undefined);
  ready.catch(() => undefined);
  const stop = async (): Promise<void> => {
    stopGracefully(child, process.platform);
    const force = setTimeout(() => child.kill("SIGKILL"), stopTimeoutMs);
    await ended;
    clearTimeout(force);
  };
  const setFaults = (faults: NodeFaults): void => {
    if (child.connected) child.send({ type: "faults", faults }, () => undefined);
  };
  const signal: NodeProcess["signal"] = (name) => sendSignal(child, name, process.platform);
  const { name, dataDir } = plan;
  return { name, pid: child.pid ?? 0, dataDir, started, ready, ended, failure: () => failure, stop, signal, setFaults };
}

function waitForReport(
  child: ChildProcess,
  plan: NodePlan,
  type: "started" | "ready",
  ended: Promise<string>,
  failure: () => QuorateError | undefined,
): Promise<void> {
  return new Promise((resolve, reject) => {
    child.on("message", (message: NodeReport) => {
      if (message.type === type) resolve();
    });
    void ended.then((how) => {
      const early = `${plan.name} ended (${how}) before it was ready; see ${plan.logFile}`;
      reject(failure() ?? new QuorateError("UNAVAILABLE", early));
    });
  });
}

/** The command line that starts a node again, for people to copy. */
export function commandFor(plan: NodePlan): string {
  return [...commandPrefix(process.argv[1] ?? mainFile), "node", "--nats", plan.url, ...plan.args.map(quoted)].join(
    " ",
  );
}

/** Returns the words with which this program was called. */
function commandPrefix(script: string): string[] {
  if (basename(script) !== "quorate") return ["node", quoted(relative(process.cwd(), script))];
  return script.includes("node_modules") ? ["npx", "quorate"] : ["quorate"];
}

function quoted(word: string): string {
  return shellWord(word, process.platform);
}
