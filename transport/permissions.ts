/** What the NATS server has to allow each role. It follows from the subjects (subjects.ts); docs/operations/ACCESS.md explains it. */
import { ApiSubjects } from "./api-subjects.ts";
import { checkName } from "./subjects.ts";

/** A node, a client of keys and values, or somebody who also changes the cluster and sees traces. */
export type Role = "node" | "client" | "operator";

export interface Permissions {
  readonly publish: readonly string[];
  readonly subscribe: readonly string[];
}

/** @throws QuorateError INVALID_ARGUMENT when a name cannot be part of a subject. */
export function permissionsOf(role: Role, cluster: string, user: string): Permissions {
  const prefix = `quorate.${checkName("cluster", cluster)}`;
  checkName("user", user);
  if (role === "node") return { publish: [`${prefix}.>`], subscribe: [`${prefix}.>`] };
  const api = new ApiSubjects(cluster);
  const client: Permissions = {
    publish: [`${prefix}.client.*.${user}`, `${prefix}.discover.${user}`, api.ofCall(user, "*")],
    subscribe: [`${prefix}.reply.${user}.*`, `${prefix}.lost.${user}.>`, `${api.inboxPrefix(user)}.>`],
  };
  if (role === "client") return client;
  return {
    publish: [...client.publish, `${prefix}.admin.*.${user}`, `${prefix}.watch.${user}`],
    subscribe: [...client.subscribe, `${prefix}.trace.*`],
  };
}
