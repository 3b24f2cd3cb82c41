/** The edits that plants of several subjects need. */
import type { Edit } from "../plant.ts";

const leader = "services/consensus/leader/leader.ts";

/** An assertion would stop the peer that breaks the rule, so the damage shows only without it. */
export const withoutAssertions: Edit = ["common/errors.ts", "if (!condition) throw", "if (false) throw"];
export const withoutRisingBallots: Edit = ["services/consensus/objects.ts", "present.entry.ballot) > 0", "$& || true"];

/** No operation shares its key with another. This breaks no rule. */
export const withoutChains: readonly Edit[] = [[leader, "!== rootEnsemble && this.#isChainable(first)", "$& && false"]];

export const withTrustingGate: Edit = [
  "services/consensus/gate.ts",
  "trusted } = context;",
  "} = context, trusted = context.trusted || ran(true);",
];

/** The leader first runs `code` for each operation, with its `op`, `key` and `respond`. */
export const onSubmit = (code: string): Edit => [
  leader,
  " submit(operation: Operation): void {",
  `$& { const { respond, request: { op, key } } = operation; ${code} }`,
];

/** The leader runs `code` in place of `respond(result)`. */
export const responding = (code: string): Edit =>
  onSubmit(`operation = { ...operation, respond: (result) => { ${code} } };`);
