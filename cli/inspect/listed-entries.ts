/** Reads the entries for the tab "Keys". Durable actors have many internal keys, which would bury the user's own. */
import { keyPrefix } from "#actors/storage/keys";
import type { Store } from "#services/client/stores";
import type { Entry, Selector } from "#services/types/public-types";

/** Matches the first key of a kind of actor, and captures the kind's prefix without its last slash. */
const firstKeyOfKind = new RegExp(`^(${keyPrefix}[^/]+)/(?:chart$|(?:action|actor|child)/\\{)`);

/**
 * Yields the first entries with a prefix: at least `limit`, if there are that many. All keys of a kind of actor are
 * replaced by one `"actors"`, unless the prefix asks for them.
 */
export async function* listedEntries(
  store: Store<unknown>,
  prefix: string,
  limit: number,
): AsyncGenerator<Entry<unknown> | "actors"> {
  let selector: Selector | undefined = prefix === "" ? undefined : { prefix };
  do {
    const entries: AsyncIterable<Entry<unknown>> = store.list(selector, { limit });
    selector = undefined;
    for await (const entry of entries) {
      if (!entry.key.startsWith(prefix)) return;
      const kind = prefix.startsWith(keyPrefix) ? undefined : firstKeyOfKind.exec(entry.key)?.[1];
      if (kind !== undefined) {
        yield "actors";
        // The character "0" follows "/", so this is the first key after those of the kind.
        selector = { start: `${kind}0` };
        break;
      }
      yield entry;
    }
  } while (selector !== undefined);
}
