/** The laws of masking and escaping, on drawn texts. Source: docs/reference/FINDINGS.md, "Output". */
import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { withoutCommands } from "#common/ci-commands";
import { noteNames, withoutSecrets } from "#coverage/engine/secrets";

it("an escaped text has no command, and keeps its value as JSON", () => {
  const unit = fc.constantFrom(":", "::", "#", "##", "vso", "teamcity", "[", "\n", "\r", " ", "\t", "\\", "\u2028");
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 30, size: "max" }), (text) => {
      for (const syntax of ["json", "xml"] as const)
        expect(withoutCommands(text, syntax)).not.toMatch(/^\s*::|##(vso|teamcity)?\[/m);
      expect(JSON.parse(withoutCommands(JSON.stringify(text)))).toBe(text);
    }),
    { numRuns: 2000 },
  );
});

it("a secret is masked everywhere but inside a public name", () => {
  onTestFinished(() => {
    vi.unstubAllEnvs();
    noteNames("drawn", () => ({ written: [] }));
  });
  const secrets = fc.stringMatching(/^[a-z$.+(]{8,12}$/);
  const around = fc.array(fc.stringMatching(/^[A-Z]{1,3}$/), { minLength: 2, maxLength: 4 });
  fc.assert(
    fc.property(secrets, around, fc.array(fc.boolean()), (secret, parts, areNames) => {
      const name = parts.join(secret);
      vi.stubEnv("DB_PASSWORD", secret);
      noteNames("drawn", () => ({ written: [name] }));
      const textWith = (value: string): string => areNames.map((isName) => (isName ? name : value)).join(" ");
      expect(withoutSecrets(textWith(secret))).toBe(textWith("***"));
    }),
  );
});
