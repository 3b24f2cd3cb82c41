/**
 * The first start as charts alone, with messages that are lost and late, nodes that are killed, and disks that are lost: there are never
 * two clusters. Source: docs/internals/decisions/0016-identity.md.
 */
import { createActor, type Actor } from "xstate";
import { expect, it } from "vitest";
import { managerMachine } from "#machines/manager/machine";
import type { ClusterAnswer, ManagerEvent, ManagerRecord } from "#machines/manager/types";
import { defaultSettings } from "#protocol/settings";
import { chartClock } from "#services/runtime/actors";
import { streamOf, type SeededRandom } from "#simulation/random";
import { VirtualClock } from "#test/support/virtual-clock";

interface Disk {
  instance: string;
  record: ManagerRecord | null;
}

/** Nodes that are started again and again with the same options; what each knows is on its disk before it tells others. */
class Starts {
  readonly clock = new VirtualClock();
  readonly names: readonly string[];
  readonly #random: SeededRandom;
  readonly #disks = new Map<string, Disk>();
  readonly #running = new Map<string, Actor<typeof managerMachine>>();
  #drawn = 0;

  constructor(seed: number, size: number) {
    this.#random = streamOf(seed, "first starts");
    this.names = Array.from({ length: size }, (_, n) => `n${n + 1}`);
  }

  start(name: string): void {
    this.kill(name);
    const disk = this.#disks.get(name) ?? { instance: this.#draw(), record: null };
    this.#disks.set(name, disk);
    const known = (): ClusterAnswer => ({
      name,
      instance: disk.instance,
      members: this.names,
      state: disk.record?.state ?? null,
    });
    const actor = createActor(
      managerMachine.provide({
        actions: {
          save: ({ context }) => void (disk.record = context.record),
          askCluster: () => {
            for (const other of this.names)
              this.#send(other, () => {
                const answer = this.#running.has(other) ? this.#answerOf(other) : null;
                if (answer !== null) this.#send(name, () => this.#deliver(name, { type: "clusterAnswered", answer }));
              });
          },
          notifyMembers: () => {
            const answer = known();
            for (const other of this.names)
              this.#send(other, () => this.#deliver(other, { type: "clusterAnswered", answer }));
          },
        },
      }),
      {
        input: {
          self: name,
          instance: disk.instance,
          newId: this.#draw(),
          features: [],
          settings: { ...defaultSettings, ringPartitions: 8 },
        },
        clock: chartClock(this.clock),
      },
    ).start();
    this.#running.set(name, actor);
    actor.send({ type: "loaded", record: disk.record, members: this.names });
  }

  kill(name: string): void {
    this.#running.get(name)?.stop();
    this.#running.delete(name);
  }

  wipe(name: string): void {
    this.kill(name);
    this.#disks.delete(name);
  }

  /** Clusters that some disk says its node is in. */
  made(): Set<string> {
    const records = [...this.#disks.values()].map(({ record }) => record);
    return new Set(records.flatMap((record) => (record?.phase === "member" ? [record.state.id] : [])));
  }

  #answerOf(name: string): ClusterAnswer {
    const { instance, record } = this.#disks.get(name) as Disk;
    return { name, instance, members: this.names, state: record?.state ?? null };
  }

  #deliver(name: string, event: ManagerEvent): void {
    this.#running.get(name)?.send(event);
  }

  #send(_to: string, deliver: () => void): void {
    if (this.#random.chance(0.2)) return;
    this.clock.setTimer(deliver, this.#random.chance(0.1) ? this.#random.below(2000) : this.#random.below(5));
  }

  #draw(): string {
    this.#drawn += 1;
    return `drawn${String(this.#drawn).padStart(5, "0")}`;
  }
}

it("never makes two clusters, whatever is lost", { timeout: 600_000 }, async () => {
  let most = 0;
  for (let seed = 0; seed < 60; seed += 1) {
    const random = streamOf(seed, "faults");
    const starts = new Starts(seed, random.between(1, 4));
    for (const name of starts.names) starts.start(name);
    for (let turn = 0; turn < 20; turn += 1) {
      const name = random.pick(starts.names);
      const act = random.pick(["start", "start", "kill", "wipe", "nothing", "nothing"] as const);
      if (act !== "nothing") starts[act](name);
      await starts.clock.advance(random.below(400));
      expect(starts.made().size, `seed ${seed}`).toBeLessThanOrEqual(1);
      most = Math.max(most, starts.made().size);
    }
  }
  expect(most).toBe(1);
});

it("makes one as soon as all run long enough", async () => {
  for (let seed = 0; seed < 20; seed += 1) {
    const starts = new Starts(seed, 1 + (seed % 4));
    for (const name of starts.names) {
      starts.start(name);
      await starts.clock.advance(1000);
      starts.start(name);
    }
    await starts.clock.advance(10_000);
    expect(starts.made().size).toBe(1);
  }
});
