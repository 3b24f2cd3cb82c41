/** Measures Quorate under load with more nodes, and with more ensembles. */
import { fill, keyCount, keyOf } from "../keys.ts";
import { counted, type Part, required } from "../part.ts";

export const scale: Part = {
  name: "scale",
  systems: ["quorate"],
  methods: () => ({
    scale: "Every ensemble has a member on every node. 64 callers spread their keys over the ensembles.",
  }),
  async measure(turn) {
    const shapes = [
      ...turn.sizes.nodes.map((nodes) => ({ nodes, ensembles: 1 })),
      ...turn.sizes.ensembles.map((ensembles) => ({ nodes: 3, ensembles })),
    ];
    const byName = new Map(
      shapes.map((shape) => [`${counted(shape.nodes, "node")}, ${counted(shape.ensembles, "ensemble")}`, shape]),
    );
    for (const [name, shape] of byName) {
      const { cluster, store } = await turn.startQuorate(shape);
      await cluster.settled();
      await fill(store, keyCount);
      for (const operation of ["put", "get"] as const) {
        const once = (n: number): Promise<unknown> => required(store[operation])(keyOf(n));
        await turn.warmUp(once);
        const { perSecond, serverMicros } = await turn.load(64, once);
        turn.record("scale", `${operation}, ${name}, per second`, perSecond);
        turn.record("scale", `${operation}, ${name}, servers' CPU, µs`, serverMicros);
      }
    }
  },
};
