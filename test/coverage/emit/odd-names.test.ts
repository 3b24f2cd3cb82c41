/** A name stays text in generated code and in reports. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { escape } from "#coverage/report/markup";
import { printable } from "#coverage/engine/printable";
import { quoted } from "#coverage/engine/values";

const names = fc.string({ unit: fc.constantFrom("a", "\u202e", "\u2066", "\u009b", "\uffff", "\\", '"') });

it("no character of a name reorders its line or acts on a terminal, and code keeps the name", () => {
  fc.assert(
    fc.property(names, (name) => {
      expect(quoted(name) + escape(name) + printable(name)).not.toMatch(/[\u202e\u2066\u009b]/);
      expect(escape(name)).not.toContain("\uffff");
      expect(JSON.parse(quoted(name))).toBe(name);
    }),
  );
});
