/** Three nodes in virtual time, whose ensemble `demo` keeps histories. The ensemble `plain` keeps none. */
import "#services/features/transactions/client/transaction";
import "#services/features/locks/client/locks";
import type { Revision } from "#services/types/public-types";
import { type ClusterOptions, TestCluster } from "../../node/cluster.ts";

export async function keeping(history: number, options: ClusterOptions = {}) {
  const names = ["n1", "n2", "n3"];
  const modifiers = {
    add: (value: unknown, by: unknown) => (by === 13 ? [].reduce(() => 0) : Number(value) + Number(by)),
  };
  const cluster = new TestCluster(names, { ensembles: ["demo", "plain"], modifiers, ...options });
  cluster.start();
  await cluster.serving();
  const end = <T>(call: Promise<T>, ms = 30_000) => cluster.result(call, ms);
  const client = cluster.client("app");
  await cluster.clock.advance(2000);
  if (history > 0) await end(client.admin.ensureEnsemble("demo", { history }));
  const store = client.ensemble("demo");
  const told = async (key: string) => (await end(store.history(key))).map(brief);
  const codeOf = (call: Promise<unknown>) =>
    end(
      call.then(
        () => "ok",
        (error) => error.code ?? error,
      ),
    );
  return { cluster, client, store, end, told, codeOf };
}

export function brief(revision: Revision<unknown>): unknown {
  return revision.type === "put" ? revision.value : revision.type;
}
