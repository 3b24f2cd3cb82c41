/** Reduces a running node to the calls of `QuorateNode`. */
import type { Bus } from "#protocol/ports";
import type { QuorateNode } from "#services/types/public-types";

/** Returns the node's public interface. Its `stop` calls `onStop` first, and also closes the bus. */
export function toPublicNode(node: QuorateNode, bus: Bus, onStop: () => void): QuorateNode {
  let stopping: Promise<void> | undefined;
  const stopBoth = async (): Promise<void> => {
    onStop();
    try {
      await node.stop();
    } finally {
      await bus.close();
    }
  };
  return {
    name: node.name,
    status: () => node.status(),
    metrics: () => node.metrics(),
    enable: (options) => node.enable(options),
    join: (other, options) => node.join(other, options),
    remove: (other, options) => node.remove(other, options),
    createEnsemble: (ensemble, config, options) => node.createEnsemble(ensemble, config, options),
    ensureEnsemble: (ensemble, config, options) => node.ensureEnsemble(ensemble, config, options),
    place: (ensemble, count, options) => node.place(ensemble, count, options),
    deleteEnsemble: (ensemble, options) => node.deleteEnsemble(ensemble, options),
    ensureKeyspace: (name, config, options) => node.ensureKeyspace(name, config, options),
    deleteKeyspace: (name, options) => node.deleteKeyspace(name, options),
    updateMembers: (ensemble, changes, options) => node.updateMembers(ensemble, changes, options),
    whenJoined: (options) => node.whenJoined(options),
    whenRemoved: () => node.whenRemoved(),
    ready: (ensemble, options) => node.ready(ensemble, options),
    stop: () => {
      stopping ??= stopBoth();
      return stopping;
    },
  };
}
