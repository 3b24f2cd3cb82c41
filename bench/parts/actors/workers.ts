/** Counts the commits that competing workers send for a backlog of jobs. */
import { setTimeout as delay } from "node:timers/promises";
import { Keys } from "#actors/storage/keys";
import { counted, elapsedMs, type Part, type Turn } from "../../part.ts";
import type { RunningQuorate } from "../../systems/quorate.ts";
import { startRemote } from "./remote.ts";

type Job = "timers" | "effects";

/** The keys that wake a worker are a released format, so they are the same for another checkout. */
async function untilDrained({ ensemble }: RunningQuorate, kind: string, job: Job): Promise<void> {
  const [keys, lane] = [new Keys(kind), job === "timers" ? "steps" : "effects"] as const;
  // The range excludes the later wake-ups that erase finished actors.
  const due = { start: keys.startOf(lane), end: keys.dueAt(lane, Date.now() + 600_000) };
  while ((await ensemble.list(due, { limit: 1, timeoutMs: 60_000 }).toArray()).length > 0) await delay(200);
}

/** Returns the commits of all workers. */
async function drain(turn: Turn, running: RunningQuorate, job: Job, workerCount: number): Promise<number> {
  const [kind, count] = [`${job}${workerCount}`, turn.sizes[job]];
  const remotes = await Promise.all(
    Array.from({ length: workerCount }, () => startRemote(turn.checkout, running, kind, "worker")),
  );
  await remotes[0]?.ask({ type: "start", input: job, count });
  const ms = await elapsedMs(async () => {
    await Promise.all(remotes.map((remote) => remote.ask({ type: "work" })));
    await untilDrained(running, kind, job);
  });
  const answers = await Promise.all(remotes.map((remote) => remote.ask({ type: "count" })));
  const commits = answers.reduce((sum, answer) => sum + answer.commits, 0);
  await remotes[0]?.ask({ type: "verify", count });
  await Promise.all(remotes.map((remote) => remote.stop()));
  const name = `${count.toLocaleString("en")} ${job}, ${counted(workerCount, "worker")}`;
  turn.record("workers", `${name}, jobs per second`, (1000 * count) / ms);
  turn.record("workers", `${name}, commits`, commits);
  return commits;
}

export const workers: Part = {
  name: "workers",
  systems: ["quorate"],
  methods: () => ({
    workers: `Each actor has one pending _job_: either a timer, or an _effect_, which is a promise that the actor invokes. All jobs are already due when the workers start. Each worker is a process.
      The count of commits includes those that fail because another worker has changed the actor first.`,
  }),
  async measure(turn) {
    const running = await turn.startQuorate();
    for (const job of ["effects", "timers"] as const) {
      const one = await drain(turn, running, job, 1);
      const four = await drain(turn, running, job, 4);
      turn.record("workers", `${turn.sizes[job].toLocaleString("en")} ${job}, commits of 4 workers ÷ 1`, four / one);
    }
  },
};
