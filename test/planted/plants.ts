/** All plants. See docs/internals/RELIABILITY.md, "Planted bugs". */
import type { Plant } from "./plant.ts";
import { beats } from "./plants/beats.ts";
import { chains } from "./plants/chains.ts";
import { clients } from "./plants/clients.ts";
import { control } from "./plants/control.ts";
import { data } from "./plants/data.ts";
import { elections } from "./plants/elections.ts";
import { integrity } from "./plants/integrity.ts";
import { leases } from "./plants/leases.ts";
import { members } from "./plants/members.ts";
import { progress } from "./plants/progress.ts";
import { reaping } from "./plants/reaping.ts";
import { sharing } from "./plants/sharing.ts";
import { store } from "./plants/store.ts";
import { syncs } from "./plants/syncs.ts";
import { transactions } from "./plants/transactions.ts";

export const plants: readonly Plant[] = [
  ...elections,
  ...syncs,
  ...leases,
  ...beats,
  ...data,
  ...clients,
  ...members,
  ...reaping,
  ...integrity,
  ...sharing,
  ...transactions,
  ...store,
  ...progress,
  ...control,
  ...chains,
];
