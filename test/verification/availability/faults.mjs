/** The faults of a world. Each one begins when it is called, and returns the function that ends it. */

function cut({ network }, names, others) {
  const links = names.flatMap((name) => others.filter((other) => other !== name).map((other) => [name, other]));
  const bothWays = [...links, ...links.map((link) => link.toReversed())];
  for (const link of bothWays) network.cut(...link);
  return () => bothWays.forEach((link) => network.healLink(...link));
}

function stall(cluster, nodes) {
  const disks = nodes.map((node) => cluster.host(node).disk);
  for (const disk of disks) disk.hang();
  return () => disks.forEach((disk) => disk.endHang());
}

/** NATS notices the death halfway through the fault. */
function kill(cluster, node, ms) {
  cluster.crash(node, ms / 2);
  return () => cluster.start(node);
}

function pause(cluster, node) {
  cluster.pause(node, "pause");
  return () => cluster.resume(node);
}

const isolate = ({ cluster, clients }, node) => cut(cluster, [node], [...clients, ...cluster.nodeNames]);

export const faults = {
  "clients are cut off": ({ cluster, clients }) => cut(cluster, clients, cluster.nodeNames),
  "leader is cut off": (scene) => isolate(scene, scene.leader),
  "all disks stall": ({ cluster }) => stall(cluster, cluster.nodeNames),
  "leader's disk stalls": ({ cluster, leader }) => stall(cluster, [leader]),
  "follower's disk stalls": ({ cluster, follower }) => stall(cluster, [follower]),
  "leader dies": ({ cluster, leader, ms }) => kill(cluster, leader, ms),
  "follower dies": ({ cluster, follower, ms }) => kill(cluster, follower, ms),
  "leader pauses": ({ cluster, leader }) => pause(cluster, leader),
  "follower is cut off": (scene) => isolate(scene, scene.follower),
  "follower pauses": ({ cluster, follower }) => pause(cluster, follower),
};

/** Returns "leader" or "follower" for a fault of one node, and otherwise undefined. */
export const victimOf = (kind) => /^(leader|follower)/.exec(kind)?.[1];
