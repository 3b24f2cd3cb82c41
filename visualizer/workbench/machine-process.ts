/** Starts the process in which the user's file runs, and calls it. */
import { type ChildProcess, fork } from "node:child_process";
import { distPath } from "#common/dist-path";
import type { MachineCall, MachineReply } from "./messages.ts";

export class MachineProcess {
  readonly #child: ChildProcess;
  readonly #pending: ((reply: MachineReply) => void)[] = [];
  #failure: MachineReply | undefined;
  /** Hears where the file's code is, while it takes long to load. */
  onDelay: (reason: string) => void = () => undefined;

  constructor(target: string) {
    this.#child = fork(distPath("visualizer/workbench/machine-main.js"), [target], {
      execArgv: [],
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    this.#child.on("message", (reply: Partial<MachineReply> | null) => {
      if (reply?.isQuorateReply !== true) return;
      if (reply.delay !== undefined) this.onDelay(reply.delay);
      else if (reply.stall === undefined) this.#pending.shift()?.(reply as MachineReply);
      else this.end(reply.stall);
    });
    this.#child.on("error", ({ message }) => this.end(`its process failed: ${message}`));
    this.#child.on("exit", () =>
      this.end(`${target} has ended its process: export the machine from a file that only declares it`),
    );
  }

  get hasEnded(): boolean {
    return this.#failure !== undefined;
  }

  /**
   * Never rejects: if the process ends, the reply has an `error`. A call has no time limit, because only the process can
   * tell a long search from an endless loop in the user's code.
   */
  call(call: MachineCall): Promise<MachineReply> {
    if (this.#failure !== undefined) return Promise.resolve(this.#failure);
    this.#child.send(call);
    return new Promise<MachineReply>((resolve) => this.#pending.push(resolve));
  }

  end(reason = "the file was loaded again"): void {
    this.#failure ??= { isQuorateReply: true, error: { code: "CONFIG", message: reason } };
    this.#child.kill("SIGKILL");
    for (const resolve of this.#pending.splice(0)) resolve(this.#failure);
  }
}
