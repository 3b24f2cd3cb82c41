/** Starts the process in which the user's file runs, and calls it. */
import { type ChildProcess, fork } from "node:child_process";
import { distPath } from "#common/dist-path";
import type { MachineCall, MachineReply } from "./messages.ts";

const timeoutMs = { load: 60_000, step: 15_000 };

export class MachineProcess {
  readonly #child: ChildProcess;
  readonly #pending: ((reply: MachineReply) => void)[] = [];
  #failure: MachineReply | undefined;

  constructor(target: string) {
    this.#child = fork(distPath("visualizer/workbench/machine-main.js"), [target], {
      execArgv: [],
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    this.#child.on(
      "message",
      (reply: Partial<MachineReply> | null) =>
        reply?.isQuorateReply === true && this.#pending.shift()?.(reply as MachineReply),
    );
    this.#child.on("error", ({ message }) => this.end(`its process failed: ${message}`));
    this.#child.on("exit", () =>
      this.end(`${target} has ended its process: export the machine from a file that only declares it`),
    );
  }

  get hasEnded(): boolean {
    return this.#failure !== undefined;
  }

  /** Never rejects: if the process ends or exceeds its time limit, the reply has an `error`. */
  call(call: MachineCall): Promise<MachineReply> {
    if (this.#failure !== undefined) return Promise.resolve(this.#failure);
    const limitMs = call.type === "load" || call.type === "start" ? timeoutMs.load : timeoutMs.step;
    const timer = setTimeout(() => this.end(`the machine's code did not return within ${limitMs / 1000} s`), limitMs);
    this.#child.send(call);
    return new Promise<MachineReply>((resolve) => this.#pending.push(resolve)).finally(() => clearTimeout(timer));
  }

  end(reason = "the file was loaded again"): void {
    this.#failure ??= { isQuorateReply: true, error: { code: "CONFIG", message: reason } };
    this.#child.kill("SIGKILL");
    for (const resolve of this.#pending.splice(0)) resolve(this.#failure);
  }
}
