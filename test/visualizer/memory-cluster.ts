/** Three real nodes on a network in memory, with an inspector whose clock can jump. */
import { onTestFinished } from "vitest";
import { ClusterClock } from "#api/test-cluster/clocks";
import { NodeProcess } from "#api/test-cluster/node-process";
import { assembleClient } from "#api/wiring/assemble-client";
import { historyCommands } from "#cli/inspect/history-commands";
import { kvCommands } from "#cli/inspect/inspector-commands";
import { lockCommands } from "#cli/inspect/lock-command";
import { placementCommands } from "#cli/inspect/placement-command";
import { catalogue } from "#machines/catalogue";
import { defaultSettings } from "#protocol/settings";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { MemoryNetwork } from "#transport/memory-bus";
import { startInspector } from "#visualizer/server/server";
import { watchLeaseMs } from "#visualizer/server/watcher";
import { eventually } from "#test/support/cluster";
import { clock as systemClock, random } from "./support.ts";

export async function startInspectedCluster(
  access: { readonly showValues?: boolean; readonly controls?: boolean } = {},
) {
  const clock = new ClusterClock();
  const network = new MemoryNetwork({ cluster: "test", defer: clock.defer });
  const members = ["n1", "n2", "n3"];
  const shared = { members, settings: defaultSettings, clock, network };
  const nodes = new Map(
    members.map((name) => [
      name,
      new NodeProcess({ ...shared, name, disk: new MemoryDisk(), vnodeDisk: new Map(), skippedMs: () => 0 }),
    ]),
  );
  const wait = { timeoutMs: 300_000 };
  await Promise.all([...nodes.values()].map((node) => node.start().then(() => node.node.whenJoined(wait))));
  const client = await assembleClient(
    { cluster: "test", ...wait },
    async (name, boot) => network.bus(name, boot),
    clock,
  );
  await client.admin.ensureEnsemble("demo", { members }, wait);
  await Promise.all([...nodes.values()].map(({ node }) => node.ready("demo", wait)));
  let skippedMs = 0;
  const skip = (ms: number): void => void (skippedMs += ms);
  const watchIds = new Set<string>();
  const observer = network.bus("observer", "b1");
  observer.subscribe({ kind: "watch" }, ({ messages }) => {
    for (const message of messages) if (message.type === "watch") watchIds.add(message.id);
  });
  const inspector = await startInspector({
    ...{ bus: network.bus("inspector", "b1"), random, port: 0, machines: catalogue, cluster: "test" },
    clock: { ...systemClock, now: () => systemClock.now() + skippedMs },
    commands: {
      ...kvCommands(client),
      ...historyCommands(client),
      ...lockCommands(client),
      ...placementCommands(client),
    },
    log: { write: () => {} },
    ...access,
  });
  onTestFinished(async () => {
    await inspector.close();
    await client.close();
    for (const node of nodes.values()) node.kill();
  });

  /**
   * Waits until the inspector has noticed that its pages are closed, and ends its lease. A request for the HTML begins a watch
   * with a new id only if no page is open and the lease has ended.
   */
  async function endWatch(): Promise<void> {
    const known = watchIds.size;
    await eventually("the inspector has no page", async () => {
      if (watchIds.size > known) return true;
      skip(watchLeaseMs);
      await (await fetch(inspector.url)).text();
      return false;
    });
    skip(watchLeaseMs);
  }

  /**
   * Waits until all steps that the running nodes have traced so far are delivered. `skip` does not end the nodes' side of the
   * lease, so they go on tracing, and they publish their steps with a delay. A node answers a watch after those steps.
   */
  async function drainTraces(): Promise<void> {
    const waiting = new Set(members.filter((name) => nodes.get(name)?.isRunning));
    const traces = observer.subscribeTraces(({ sender, messages }) => {
      const records = messages.flatMap((message) => (message.type === "trace" ? message.records : []));
      if (records.some(({ data }) => data["for"] === "observer")) waiting.delete(sender);
    });
    observer.publish({ kind: "watch" }, [{ type: "watch", id: "observer", ms: watchLeaseMs }]);
    await eventually("the nodes have published their steps", () => waiting.size === 0);
    traces.close();
  }

  return { nodes, client, inspector, skip, endWatch, drainTraces };
}
