/** Starts process.ts, and sends it commands. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { DurableOptions } from "#api/actors";
import type { Checkout } from "../../checkout.ts";
import { profileFlags } from "../../systems/member.ts";
import { clusterName, type RunningQuorate } from "../../systems/quorate.ts";
import type { Answer, Command } from "./process.ts";

export interface Remote {
  ask(command: Command): Promise<Answer>;
  stop(): Promise<unknown>;
}

/** The process exits with its parent. `kind` is the name of its actors, and `role` names its CPU profile. */
export async function startRemote(
  checkout: Checkout,
  { url, names }: RunningQuorate,
  kind: string,
  role: "caller" | "worker",
  effects?: DurableOptions["effects"],
): Promise<Remote> {
  const args = [checkout.root, url, clusterName, names[0] ?? "", kind, JSON.stringify({ effects })];
  const child = fork(join(import.meta.dirname, "process.js"), args, { execArgv: profileFlags(`${kind}-${role}`) });
  const exited = once(child, "exit").then(() => []);
  const nextAnswer = async (): Promise<Answer> => {
    const [answer] = (await Promise.race([once(child, "message"), exited])) as [Answer?];
    if (answer === undefined) throw new Error(`the ${role} of ${kind} has exited`);
    return answer;
  };
  await nextAnswer();
  return {
    ask: (command) => {
      child.send(command);
      return nextAnswer();
    },
    stop: () => {
      child.disconnect();
      return exited;
    },
  };
}
