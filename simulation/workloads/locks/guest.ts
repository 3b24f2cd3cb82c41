/** A user with few rights. No node may serve it beyond them or refuse it within them, also after a restart or a wipe. */
import { anyUser } from "#protocol/identifiers";
import { ensembleName, homeTag } from "../../cluster.ts";
import { codeOf, count, pause, type Stage } from "../stage.ts";
import { Waits } from "../waits.ts";

const user = "guest";
const prefixes = { write: `${homeTag}guest/own/`, read: `${homeTag}guest/shown/`, none: `${homeTag}guest/hidden/` };
/** A change of the rules reaches all leaders within this time (docs/operations/ACCESS.md). */
const spreadMs = 3000;

export async function setRules({ cluster }: Stage): Promise<void> {
  const waits = new Waits(cluster, "access");
  const rights = { write: [`${ensembleName}/${prefixes.write}`], read: [`${ensembleName}/${prefixes.read}`] };
  await waits.ask(cluster.client("access-admin"), "the change of the rules", async (admin) => {
    await admin.setAccess(anyUser, { write: ["*"] });
    await admin.setAccess(user, rights);
  });
  await waits.pass(spreadMs);
}

export function startGuest(stage: Stage, counts: Record<string, number>): void {
  const client = stage.cluster.client(user, 1000, undefined, user);
  const random = stage.random(user);
  const store = client.ensemble;
  const calls: readonly (readonly [name: string, needs: "read" | "write", call: (key: string) => Promise<unknown>])[] =
    [
      ["get", "read", (key) => store.get(key)],
      ["list", "read", (prefix) => store.list({ prefix }).toArray()],
      ["check", "read", (key) => store.atomic().check(key, undefined).put(prefixes.write, "x").commit()],
      ["put", "write", (key) => store.put(key, "x")],
      ["delete", "write", (key) => store.delete(key)],
      ["commit", "write", (key) => store.atomic().put(prefixes.write, "x").put(key, "x").commit()],
      ["add", "write", (key) => store.counter(`${key}-counter`).add()],
      ["acquire", "write", (key) => store.acquire(key, { ifAvailable: true }).then((lock) => lock?.release())],
    ];
  stage.run(client, async () => {
    for (; !stage.isHealed; await pause(client, random.exponential(250))) {
      const [name, needs, call] = random.pick(calls);
      const right = random.pick(["write", "read", "none"] as const);
      const outcome = await call(`${prefixes[right]}k`).then(() => "ok", codeOf);
      const isAllowed = right === "write" || right === needs;
      if (outcome === "FORBIDDEN") count(counts, "forbidden calls");
      if (outcome === (isAllowed ? "FORBIDDEN" : "ok"))
        stage.found("access", `rights: ${name} ends with ${outcome} for a user whose right is ${right}`);
    }
  });
}
