/** The form that reads and writes one key. It never holds the value or the version of another key. */

export interface KeyName {
  readonly ensemble: string;
  readonly key: string;
}

export interface KeyForm extends KeyName {
  readonly value: string;
  readonly version: string;
  /** Whether the value was sent for this key. Until then a person may still be typing the key for it. */
  readonly isSent: boolean;
}

export const emptyForm: KeyForm = { ensemble: "", key: "", value: "", version: "", isSent: false };

const isFor = (form: KeyName, { ensemble, key }: KeyName): boolean => form.ensemble === ensemble && form.key === key;

/** Returns the form after a key was chosen in a list, or by a link. */
export function withChosenKey(form: KeyForm, name: KeyName): KeyForm {
  return isFor(form, name) ? form : { ...emptyForm, ensemble: name.ensemble, key: name.key };
}

export function withTypedKey(form: KeyForm, key: string): KeyForm {
  if (key === form.key) return form;
  return { ...emptyForm, ensemble: form.ensemble, key, value: form.isSent ? "" : form.value };
}

/** A reply can arrive after the form has gone to another key. */
export function withVersion(form: KeyForm, name: KeyName, version: string): KeyForm {
  return isFor(form, name) ? { ...form, version } : form;
}
