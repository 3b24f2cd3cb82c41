import { escapeControls } from "#common/control-characters";

/** Escapes text for HTML and XML. */
export function escape(text: string): string {
  const named: Readonly<Record<string, string>> = {
    "&": "&amp;",
    "<": "&lt;",
    ">": "&gt;",
    '"': "&quot;",
    "'": "&#39;",
  };
  // XML does not allow these characters, even as character references.
  return escapeControls(text.replaceAll(/[^\n\t\u0020-\ufffd]/g, "")).replaceAll(
    /[&<>"']/g,
    (character) => named[character] ?? character,
  );
}
