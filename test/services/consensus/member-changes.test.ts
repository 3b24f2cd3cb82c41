/** The caller of a change of members gets exactly one answer. */
import { expect, it } from "vitest";
import { MemberChanges } from "#services/consensus/member-changes";

it("answers each caller once, and with an unknown outcome if the peer stops", () => {
  const changes = new MemberChanges(() => "b");
  const said: string[] = [];
  const [, second = 0] = ["first", "second"].map((name) =>
    changes.open(({ code, leader }) => said.push(`${name} ${code} ${leader}`)),
  );
  for (const id of [0, second, second]) changes.answer({ id, code: "NOT_IN_CLUSTER", message: "" });
  changes.close();
  expect(said).toEqual(["second NOT_IN_CLUSTER b", "first UNKNOWN_OUTCOME b"]);
});
