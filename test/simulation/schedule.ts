/**
 * Schedules as one line of text: what a client writes and what goes wrong, step by step. Four nodes, of which n1, n2 and n3 are members at
 * first.
 *
 *   put a, delete a      waits for the answer                    crash 2, start      kills a node; starts all that are down
 *   copy 3, revert 3     the store returns to that copy later    cut 2, mend         takes a node off the network
 *   powerCut 3           all restart, and the store of n3        members 124         asks for these members, and does not wait
 *                        returns to the copy                     slow 4              its copies of other members do not get on
 *   stepDown             asks the leader to                      validate always     the setting treeValidation
 *
 * `L` stands for the node that leads.
 */
import type { NodeName } from "#protocol/identifiers";
import { QuorateError } from "#common/errors";
import type { EnsembleClient } from "#services/types/public-types";
import { ensembleName } from "#simulation/cluster";
import { copyOf, isOf, Script } from "../verification/planted/script.ts";
import { Story, type SerialClient } from "../verification/scenarios/story.ts";

const servesWithinMs = 10_000;

export class Schedule {
  readonly #story: Story;
  readonly #script: Script;
  readonly #client: SerialClient;
  /** By key: what the last acknowledged write left, and what writes of unknown outcome may leave. */
  readonly #certain = new Map<string, string | undefined>();
  readonly #possible = new Map<string, readonly (string | undefined)[]>();
  #writes = 0;
  #copy: ReturnType<typeof copyOf> | undefined;
  #hasLost = false;

  constructor(text: string) {
    const settings = text.includes("validate always") ? { treeValidation: "always" as const } : {};
    this.#story = new Story(text, { nodes: 4, members: ["n1", "n2", "n3"], settings });
    this.#script = new Script(this.#story.cluster);
    this.#client = this.#story.client(1500);
  }

  /** @returns what went wrong in the end, or null. */
  static async play(text: string): Promise<string | null> {
    const schedule = new Schedule(text);
    const { cluster } = schedule.#story;
    await schedule.#story.leader();
    for (const step of text.split(", ")) await schedule.#do(...(step.split(" ") as [string, string?]));
    const wrong = await schedule.#judge();
    return wrong ?? cluster.violations[0]?.what ?? null;
  }

  async #do(verb: string, what = ""): Promise<void> {
    const { cluster } = this.#story;
    const node = what === "L" ? (cluster.leader() ?? "n1") : `n${what}`;
    switch (verb) {
      case "validate":
        return undefined;
      case "put": {
        const value = `${what}${(this.#writes += 1)}`;
        return void (await this.#write(what, value, (ensemble) => ensemble.put(what, value)));
      }
      case "delete":
        return void (await this.#write(what, undefined, (ensemble) => ensemble.delete(what)));
      case "crash":
        return cluster.crash(node);
      case "start":
        return this.#startAll();
      case "copy":
        return void (this.#copy = copyOf(cluster, node));
      case "revert":
        cluster.crash(node);
        this.#revert();
        return cluster.start(node);
      case "powerCut":
        for (const name of cluster.nodeNames) cluster.crash(name);
        if (what !== "") this.#revert();
        return this.#startAll();
      case "cut":
        return this.#script.isolate(node);
      case "mend":
        return this.#script.heal();
      case "slow":
        return void this.#script.lose({ from: [node], holding: isOf("tree") });
      case "members":
        return this.#change(what.split("").map((digit) => `n${digit}`));
      case "stepDown":
        return void this.#client.client.api.admin.stepDown(ensembleName).catch(() => undefined);
      case "wait":
        return this.#story.wait(Number(what));
      default:
        throw new RangeError(`no step ${verb}`);
    }
  }

  /** @returns whether it was acknowledged. */
  async #write(
    key: string,
    value: string | undefined,
    call: (ensemble: EnsembleClient<string>) => Promise<unknown>,
  ): Promise<boolean> {
    try {
      await this.#story.settle(call(this.#client.ensemble));
      this.#certain.set(key, value);
      return true;
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (error.code !== "UNAVAILABLE") this.#possible.set(key, [...(this.#possible.get(key) ?? []), value]);
      return false;
    }
  }

  #change(wanted: readonly NodeName[]): void {
    const { cluster } = this.#story;
    const leader = cluster.leader();
    const members = cluster.membersOf(ensembleName);
    const changes = [
      ...wanted.filter((name) => !members.includes(name)).map((peer) => ({ op: "add" as const, peer })),
      ...members.filter((name) => !wanted.includes(name)).map((peer) => ({ op: "remove" as const, peer })),
    ];
    if (leader !== undefined && changes.length > 0) cluster.updateMembers(leader, changes, () => undefined);
  }

  /** The high-water mark stays newer than the store, so its node notices. */
  #revert(): void {
    this.#copy?.restore("all");
    this.#hasLost = true;
  }

  #startAll(): void {
    for (const name of this.#story.cluster.nodeNames) this.#story.cluster.start(name);
  }

  /** One node may stay down if no disk has lost anything. Then all are started, and each key is read. */
  async #judge(): Promise<string | null> {
    const { cluster } = this.#story;
    this.#script.heal();
    const down = cluster.nodeNames.filter((name) => !cluster.isUp(name));
    const isServed = (): Promise<boolean> => this.#write("z", "z", (ensemble) => ensemble.put("z", "z"));
    if (!this.#hasLost && down.length <= 1 && !(await this.#soon(isServed))) return "no service with one node down";
    this.#startAll();
    for (const key of new Set([...this.#certain.keys(), ...this.#possible.keys()])) {
      let value: string | undefined;
      const isRead = async (): Promise<boolean> => {
        const read = await this.#client.get(key).then(
          (got) => ({ got }),
          () => null,
        );
        value = read?.got;
        return read !== null;
      };
      if (!(await this.#soon(isRead))) return `${key} cannot be read`;
      const allowed = [this.#certain.get(key), ...(this.#possible.get(key) ?? [])];
      if (!allowed.includes(value)) return `${key} is ${value}, not ${allowed.join(" or ")}`;
    }
    return null;
  }

  async #soon(isDone: () => Promise<boolean>): Promise<boolean> {
    const untilMs = this.#story.nowMs + servesWithinMs;
    do if (await isDone()) return true;
    while (this.#story.nowMs < untilMs);
    return false;
  }
}
