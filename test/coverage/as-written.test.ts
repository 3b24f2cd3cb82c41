/** The text of a guard in reports, whatever has compiled it. */
import { expect, it } from "vitest";
import { asWritten } from "#coverage/engine/as-written";

it.each([
  ["(0, import_rules.isValid)(event.a) && event.b !== void 0", "isValid(event.a) && event.b !== undefined"],
  ["[...import_limits.sizes, (0, import_dayjs.default)()]", "[...sizes, dayjs()]"],
  ["(0,__vi_import_0__.isValid)(__vite_ssr_import_meta__.env.MODE)", "isValid(import.meta.env.MODE)"],
  [
    'context.import_job.done && event.type === "import_job.end"',
    'context.import_job.done && event.type === "import_job.end"',
  ],
])("shows %s as it was written", (compiled, written) => {
  expect(asWritten(compiled)).toBe(written);
});
