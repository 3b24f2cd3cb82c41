/** A leader reads its stored locks once. */
import { expect, it } from "vitest";
import { lockKey } from "#protocol/operations/lock";
import { storedLockLoader } from "#services/features/locks/stored-locks";

const locks = [lockKey("election", "a"), lockKey("lock", "b"), lockKey("semaphore", "\uffff")];
const stored = [lockKey("counter", "c"), ...locks, "\u0000reaped", "entry"];

it.each(["nothing", "scan", "read"])(
  "loads the keys with holders, and again only after a failure: %s fails",
  (failing) => {
    const read: string[] = [];
    let scans = 0;
    const load = storedLockLoader(
      (start, end, _, use) =>
        use(++scans === 1 && failing === "scan" ? null : stored.filter((key) => key >= start && key < end)),
      ({ key }, respond) =>
        respond({
          code: read.push(key) === 1 && failing === "read" ? "UNAVAILABLE" : "ok",
          value: null,
          version: "",
          message: "",
        }),
    );
    for (let call = 0; call < 3; call += 1) load();
    expect(read).toEqual(failing === "read" ? [...locks, ...locks] : locks);
  },
);
