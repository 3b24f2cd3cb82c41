/** The commands that only the page of `quorate up` has: sample writes, and changes to the nodes of its local cluster. */
import { makeId, systemRandom } from "#api/wiring/system-ports";
import { QuorateError } from "#common/errors";
import { storeNamed } from "#services/client/stores";
import type { QuorateClient } from "#services/types/public-types";
import type { CommandPort } from "#visualizer/server/commands";
import { type CommandsByName, localCommands, text } from "../inspect/inspector-commands.ts";
import type { NodeProcesses } from "./node-processes.ts";
import { wipeObstacle } from "./wipe-obstacle.ts";
import { followedCommands } from "./followed-put.ts";

const sampleKeys = 200;
const maxAddedNodes = 4;

/** @param processes null if all nodes share this process. */
export function pageCommands(client: QuorateClient, processes: NodeProcesses | null): CommandsByName {
  return {
    ...sampleCommands(client),
    ...(processes !== null && { ...localCommands(processes.controls), ...memberCommands(client, processes) }),
  };
}

function sampleCommands(client: QuorateClient): CommandsByName {
  // The random part keeps a sample from overwriting a user's key.
  const newKey = (): string => `sample/${makeId("s", systemRandom)}`;
  return {
    ...followedCommands(client),
    "sample.keys": {
      changes: true,
      args: ["ensemble"],
      run: async (args) => {
        const store = await storeNamed(client, text(args, "ensemble"));
        const prefix = newKey();
        await Promise.all(Array.from({ length: sampleKeys }, (_, n) => store.put(`${prefix}/${n}`, n)));
        return sampleKeys;
      },
    },
    "sample.ring": {
      changes: true,
      args: [],
      run: async () => {
        await client.ring("sample").put(newKey(), 1);
        return {};
      },
    },
  };
}

function memberCommands(client: QuorateClient, processes: NodeProcesses): CommandsByName {
  let isBusy = false;
  // Two wipes at once could each count on the other's copy.
  const exclusive = (args: readonly string[], run: CommandPort["run"]): CommandPort => ({
    changes: true,
    args,
    run: async (...given) => {
      if (isBusy) throw new QuorateError("CHANGE_IN_PROGRESS", "another node is being wiped, added or removed");
      isBusy = true;
      return run(...given).finally(() => (isBusy = false));
    },
  });
  const refuseFaults = (): void => {
    if (processes.hasFaults)
      throw new QuorateError(
        "UNAVAILABLE",
        "a node is down or paused, or the network has faults; heal everything first",
      );
  };
  const checkWipe = async (node: string): Promise<void> => {
    if (!processes.list.some(({ name }) => name === node))
      throw new QuorateError("INVALID_ARGUMENT", `there is no node ${node} here`);
    refuseFaults();
    const obstacle = wipeObstacle(await client.status(), node);
    if (obstacle !== undefined) throw new QuorateError("UNAVAILABLE", `${node} was not wiped, because ${obstacle}`);
  };
  return {
    "node.checkWipe": { changes: false, args: ["node"], run: (args) => checkWipe(text(args, "node")).then(() => ({})) },
    "node.added": { changes: false, args: [], run: async () => processes.added },
    "node.cut": {
      changes: true,
      args: ["node"],
      run: async (args) => {
        processes.isolate(text(args, "node"));
        return {};
      },
      note: (args) => `${text(args, "node")} was cut off`,
    },
    "cluster.heal": {
      changes: true,
      args: [],
      run: () => processes.heal().then(() => ({})),
      note: () => "all faults were healed",
    },
    "node.wipe": exclusive(["node"], async (args, noted) => {
      const node = text(args, "node");
      await checkWipe(node);
      // Another page may have caused a fault during the survey.
      refuseFaults();
      noted?.(`${node} was wiped`);
      await processes.wipe(node);
      return node;
    }),
    "node.add": exclusive([], async (_, noted) => {
      if (processes.added.length >= maxAddedNodes)
        throw new QuorateError("INVALID_ARGUMENT", `the page adds at most ${maxAddedNodes} nodes; remove one first`);
      const node = processes.freeName;
      noted?.(`${node} was added`);
      await processes.add(node);
      return node;
    }),
    "node.remove": exclusive(["node"], async (args, noted) => {
      const node = text(args, "node");
      if (!processes.added.includes(node))
        throw new QuorateError("INVALID_ARGUMENT", `the page removes only nodes that it has added, and not ${node}`);
      refuseFaults();
      noted?.(`${node} was told to leave`);
      await client.admin.remove(node).catch((error: unknown) => {
        // A node whose process never started has not joined. One that runs may still do so.
        const runs = processes.list.some(({ name }) => name === node);
        if (runs || !(error instanceof QuorateError) || error.code !== "NOT_IN_CLUSTER") throw error;
      });
      await processes.forget(node);
      return node;
    }),
  };
}
