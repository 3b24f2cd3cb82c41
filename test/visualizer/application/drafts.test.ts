/** The page sends exactly what the user chose. Source: docs/guides/INSPECTOR.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { afterClick, type Draft, noDraft, typedEvent } from "#visualizer/application/drafts";
import { PlainReader } from "#visualizer/application/plain-data";
import { plainText, withBigint } from "#visualizer/application/plain-text";
import { emptyForm, withChosenKey, withRead, withTypedKey, withVersion } from "#visualizer/cluster/key-form";

it("a typed payload goes with the clicked event, whatever was refused or taken before", () => {
  for (const type of ["", "REFUSED", "ADD"])
    for (const last of ["", '{"old":1}', undefined])
      expect(afterClick({ type, text: '{"id":1}', isTyped: true }, "ADD", last)).toBe('{"id":1}');
});

it("a payload that the page has filled in goes with no other event", () => {
  expect(afterClick({ type: "PAY", text: '{"cents":1}' }, "ADD", undefined)).toEqual({ type: "ADD", text: "" });
  expect(afterClick({ type: "PAY", text: '{"cents":1}' }, "ADD", "")).toBe("");
});

it("an edit of one event's last payload is shown again before it goes with another event", () => {
  const opened = afterClick(noDraft, "ADD", '{"sku":"x1"}') as Draft;
  const edited = { ...opened, text: '{"sku":"x3"}', isTyped: true } as const;
  for (const last of ["", '{"item":1}', undefined])
    expect(afterClick(edited, "REMOVE", last)).toMatchObject({ type: "REMOVE", text: edited.text });
  expect(afterClick(edited, "ADD", '{"sku":"x1"}')).toBe(edited.text);
});

it("a wildcard takes its type from the payload, and any other event refuses a foreign type", () => {
  expect(afterClick(noDraft, "mouse.*", "")).toEqual({ type: "mouse.*", text: '{"type":"mouse."}' });
  expect(typedEvent("mouse.*", '{"type":"mouse.down","x":1}')).toEqual({ type: "mouse.down", x: 1 });
  expect(typedEvent("mouse.*", "")).toContain("Name the event");
  expect(typedEvent("mouse.*", '{"type":"key.down"}')).toContain("but the chosen event is mouse.*");
  expect(typedEvent("ADD", '{"type":"DELETE"}')).toContain("but the chosen event is ADD");
  for (const text of ["null", "[]", "1", "{"]) expect(typedEvent("ADD", text)).toContain("JSON object");
});

it("the form of keys never has the version of another key, or a value that was sent for one", () => {
  const name = fc.record({ ensemble: fc.constantFrom("a", "b"), key: fc.constantFrom("alice", "note") });
  const steps = fc.array(fc.tuple(fc.constantFrom("choose", "type", "put", "reply", "read"), name));
  fc.assert(
    fc.property(steps, (all) => {
      let form = emptyForm;
      for (const [what, one] of all) {
        if (what === "choose") form = withChosenKey(form, one);
        else if (what === "type") form = withTypedKey(form, one.key);
        else if (what === "put") form = { ...form, value: `${form.ensemble}/${form.key}`, isSent: true };
        else if (what === "read") {
          const [text, asked] = [`${one.ensemble}/${one.key}`, { ...form, ...one }];
          form = withRead(form, asked, { key: one.key, text, version: text, isTagged: false, isOfSession: false });
        } else form = withVersion(form, one, `${one.ensemble}/${one.key}`);
        for (const field of [form.value, form.version]) expect(["", `${form.ensemble}/${form.key}`]).toContain(field);
      }
    }),
  );
  expect(withTypedKey({ ...emptyForm, value: "typed first" }, "k").value).toBe("typed first");
});

it("a bigint is shown as one, and is one again when its text is sent", () => {
  fc.assert(
    fc.property(fc.bigInt(), (n) => {
      const payload = { n, text: `${n}n` };
      const text = plainText(new PlainReader(() => 0).read(payload));
      expect(text).toBe(`{"n":${n}n,"text":"${n}n"}`);
      const sent = JSON.stringify(typedEvent("ADD", text));
      expect(JSON.parse(sent, (_, value: unknown) => withBigint(value))).toEqual({ type: "ADD", ...payload });
    }),
  );
});
