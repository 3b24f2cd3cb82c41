/** A process of the lock benchmark. Each of its clients takes a lock; the parent hears what happens. */
import { connect } from "#api/client";

const [role, servers = "", name = "", count = "1"] = process.argv.slice(2);
const report = (text: string): void => void process.send?.(text);
const open = async () => (await connect({ cluster: "bench", servers })).ensemble<number>("demo");
process.on("disconnect", () => process.exit());

if (role === "hold") {
  const store = await open();
  const guard = await store.acquire(name, { session: await store.session({ ttlMs: 3000 }) });
  process.on("message", () => {
    const { isHeld } = guard;
    store.put(name, 0, { guard }).then(
      () => report(`isHeld ${isHeld}, its write is applied`),
      ({ code }: { readonly code: string }) => report(`isHeld ${isHeld}, its write gets ${code}`),
    );
  });
} else {
  for (let n = 0; n < Number(count); n += 1) {
    const store = await open();
    const session = await store.session();
    // A read and a write: the sum is right only if nobody else comes between them.
    void store.lock(name, { session }, async (guard) =>
      store.put(name, ((await store.get(name))?.value ?? 0) + 1, { guard }),
    );
  }
}
report("ready");
