/** An option that is `undefined` counts as left out, so programs can pass on values such as `process.env.NATS_URL`. */

/** Like `Partial`, but each field also takes `undefined` under `exactOptionalPropertyTypes`. */
export type Optional<T> = { [Name in keyof T]?: T[Name] | undefined };

/** Options whose defaults have been filled in. */
export type Defined<T> = { [Name in keyof T]-?: Exclude<T[Name], undefined> };

/** Returns the fields that have a value, so that spreading them overwrites no default with `undefined`. */
export function definedFields<T extends object>(options: T | undefined): Partial<Defined<T>> {
  const fields = Object.entries(options ?? {}).filter(([, value]) => value !== undefined);
  return Object.fromEntries(fields) as Partial<Defined<T>>;
}
