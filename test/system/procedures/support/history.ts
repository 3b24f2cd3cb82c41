/** The writes of one kind of data, and what they oblige the cluster to hold. Times are ticks of a logical clock. */

export interface Write {
  /** Undefined for a deletion. */
  readonly value: bigint | undefined;
  readonly begun: number;
  /** Undefined if the cluster may lack the write, because its outcome is unknown or a procedure loses it by design. */
  acknowledged: number | undefined;
}

/** The writes of each key, in their order. */
export type History = Map<string, Write[]>;

let ticks = 0;

export function tick(): number {
  return (ticks += 1);
}

export function append(history: History, key: string, write: Write): void {
  history.set(key, [...(history.get(key) ?? []), write]);
}

/** Records a write before it is sent, and its acknowledgement if `send` resolves. */
export async function record(
  history: History,
  key: string,
  value: bigint | undefined,
  send: () => Promise<unknown>,
): Promise<void> {
  const write: Write = { value, begun: tick(), acknowledged: undefined };
  append(history, key, write);
  await send();
  write.acknowledged = tick();
}

/** The cluster may lack the writes that were running at some time between the two ticks. */
export function excuse(history: History, from: number, to: number): void {
  for (const write of [...history.values()].flat())
    if ((write.acknowledged ?? 0) > from && write.begun < to) write.acknowledged = undefined;
}

/** A key has the value of its last acknowledged write, or of a later one. */
export function allowedValues(writes: readonly Write[]): (bigint | undefined)[] {
  const last = writes.findLastIndex(({ acknowledged }) => acknowledged !== undefined);
  return [...(last < 0 ? [undefined] : []), ...writes.slice(Math.max(last, 0)).map(({ value }) => value)];
}

/** Describes each key whose value is not allowed, including those that nobody wrote. */
export function wrongValues(history: History, found: ReadonlyMap<string, bigint | undefined>): string[] {
  return [...new Set([...history.keys(), ...found.keys()])].flatMap((key) => {
    const allowed = allowedValues(history.get(key) ?? []);
    if (allowed.includes(found.get(key))) return [];
    return `${key} is ${found.get(key) ?? "absent"}, not ${allowed.map((value) => value ?? "absent").join(" or ")}`;
  });
}

/** Describes each acknowledged result that is not above the one before it. */
export function setbacks(writes: readonly Write[]): string[] {
  const values = writes.flatMap(({ value = 0n, acknowledged }) => (acknowledged === undefined ? [] : value));
  return values.flatMap((value, at) =>
    at === 0 || value > (values[at - 1] ?? 0n) ? [] : `${value} came after ${values[at - 1]}`,
  );
}
