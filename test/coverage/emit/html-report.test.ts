/** The HTML report shows the mutants as tables, and users' names stay text. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { defineModel } from "#coverage/coverage";
import { mutate } from "#coverage/mutate/mutate";
import { planWithSearch } from "#coverage/check/plan-tests";
import { report } from "#coverage/report/report";
import { toHtml } from "#coverage/report/html-report";

const machine = createMachine({
  id: "gate",
  initial: "shut",
  states: { shut: { on: { "<b>push</b>": "open" } }, open: { on: { close: "shut" } } },
});
const model = defineModel(machine, {});
const plan = planWithSearch(model);

/** The rows of the table below a heading, without its head. */
function rowsOf(html: string, title: string): string[][] {
  const table = new RegExp(`<h3>${title}</h3><table>(.*?)</table>`).exec(html)?.[1] ?? "";
  const cells = (row: string) => [...row.matchAll(/<td[^>]*>(.*?)<\/td>/g)].map(([, cell = ""]) => cell);
  return table.split("</tr>").slice(1, -1).map(cells);
}

it("has a row for each operator, suite and surviving mutant", () => {
  // A plan without tests kills no mutant.
  const mutation = mutate(model, { ...plan, tests: [] });
  const html = toHtml(report(plan, { mutation }));
  expect(mutation.survivors.length).toBeGreaterThan(1);
  expect(rowsOf(html, "By operator")).toEqual(
    mutation.operators.map(({ operator, mutants, equivalent }) => [operator, `0 of ${mutants}`, String(equivalent)]),
  );
  expect(rowsOf(html, "Surviving").map(([operator]) => operator)).toEqual(
    mutation.survivors.map((one) => one.operator),
  );
  expect(html).toContain("&lt;b&gt;push&lt;/b&gt;");
  expect(html).not.toMatch(/<b>|<pre>/);
});

it("lists equivalent mutants with their reasons, and has no table without rows", () => {
  const mutation = mutate(model, plan);
  const equivalent = [{ operator: mutation.operators[0].operator, text: "a < b", why: "c & d" }];
  const html = toHtml(report(plan, { mutation: { ...mutation, survivors: [], equivalent } }));
  expect(rowsOf(html, "Equivalent")).toEqual([[equivalent[0].operator, "<code>a &lt; b</code>", "c &amp; d"]]);
  expect(html).not.toContain("Surviving");
});
