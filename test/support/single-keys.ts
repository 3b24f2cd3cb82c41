/** A fake ensemble that has only the calls for single keys. */
import type { EnsembleClient } from "#services/types/public-types";

const missing = (): never => {
  throw new Error("this fake has only the calls for single keys");
};

type Others =
  "keepAlive" | "touch" | "snapshot" | "getMany" | "list" | "clear" | "watch" | "mirror" | "atomic" | "transaction";
type Locks = "session" | "lock" | "acquire" | "election" | "semaphore" | "counter";

export const onlySingleKeys: Pick<EnsembleClient<never>, Others | Locks> = {
  ...{
    keepAlive: missing,
    touch: missing,
    snapshot: missing,
    getMany: missing,
    list: missing,
    clear: missing,
    watch: missing,
    mirror: missing,
    atomic: missing,
    transaction: missing,
  },
  ...{ session: missing, lock: missing, acquire: missing, election: missing, semaphore: missing, counter: missing },
};
