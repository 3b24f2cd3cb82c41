/** The form that reads and writes one key. It never holds the value, the version or the lifetime of another key. */

export interface KeyName {
  readonly ensemble: string;
  readonly key: string;
}

/** What the inspector tells of an entry, also if its value is hidden. */
export type KeyFacts = {
  readonly key: string;
  readonly version: string;
  readonly expiresInMs?: number;
  readonly isOfSession: boolean;
};

/** The reply to `kv.get`. It has no `text` if values are hidden. */
export interface ReadEntry extends KeyFacts {
  readonly text?: string;
  readonly isTagged: boolean;
}

/** An item of the reply to `kv.history`. `value` has the lines that say what a put has changed, unless values are hidden. */
export type ListedRevision = {
  readonly type: string;
  readonly atMs: number | null;
  readonly user: string;
  readonly version: string;
  readonly value?: readonly string[];
};

export interface KeyForm extends KeyName {
  readonly value: string;
  /** Whether `value` is tagged JSON, as in an export. */
  readonly isTagged: boolean;
  /** The version from which `value` was read or as which it was written, or an empty text. */
  readonly version: string;
  /** The lifetime that the next write sets. If it is empty, the entry keeps its own. */
  readonly lifetime: string;
  /** Whether the value was read or sent for this key. Until then a person may still be typing the key for it. */
  readonly isSent: boolean;
}

export const emptyForm: KeyForm = {
  ensemble: "",
  key: "",
  value: "",
  isTagged: false,
  version: "",
  lifetime: "",
  isSent: false,
};

export function isFor(form: KeyName, { ensemble, key }: KeyName): boolean {
  return form.ensemble === ensemble && form.key === key;
}

/** Returns the form after a key was chosen in a list, or by a link. */
export function withChosenKey(form: KeyForm, name: KeyName): KeyForm {
  return isFor(form, name) ? form : { ...emptyForm, ensemble: name.ensemble, key: name.key };
}

export function withTypedKey(form: KeyForm, key: string): KeyForm {
  if (key === form.key) return form;
  return { ...(form.isSent ? emptyForm : form), ensemble: form.ensemble, key, version: "" };
}

/** Takes the result of a read, unless the form has gone to another key since `asked`, or a person has typed a value. */
export function withRead(form: KeyForm, asked: KeyForm, entry: ReadEntry | null): KeyForm {
  if (!isFor(form, asked) || form.value !== asked.value) return form;
  if (entry?.text === undefined) return { ...form, version: entry?.version ?? "" };
  return { ...form, value: entry.text, isTagged: entry.isTagged, version: entry.version, isSent: true };
}

/** Takes the result of a write, which can arrive after the form has gone to another key. */
export function withVersion(form: KeyForm, name: KeyName, version: string): KeyForm {
  return isFor(form, name) ? { ...form, version, lifetime: "" } : form;
}
