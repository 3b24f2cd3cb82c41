/**
 * The setup file of the project "slow keyspace". The tests below rely on a property that only an ensemble has, so they
 * must fail on a keyspace. See "What holds across shards" in docs/reference/GUARANTEES.md.
 */
import { beforeEach } from "vitest";

/** The beginnings of the tests' names, by the subject of the difference. */
const differences: Readonly<Record<string, readonly string[]>> = {
  sessions: ["a client sends one message in each interval", "calls that do not queue end at the client's timeout"],
  "`watch`, `mirror`": [
    "gives another process every change after it",
    "by a crash, a watch gets each change once",
    "a watch gets `reset` if the new leader has never seen",
    "1,000 watches come back spread over time",
    "has each key once over many pages",
  ],
  "`snapshot`": ["keys that look like internal ones", "selectors, directions and cursors treat U+0000"],
  leaders: ["says that a key is gone only when a quorum of this epoch"],
  "first call": ["while the client opens its session does not take others along"],
};

const failing = Object.values(differences).flat();

beforeEach(({ task }) => {
  if (failing.some((name) => task.name.startsWith(name))) Object.assign(task, { fails: true });
});
