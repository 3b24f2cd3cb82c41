/** What the tests of an import's sources share. */
import type { SourceOptions } from "#services/transfer/source";

/** Returns the options of a source named "f", and the list that receives its warnings. */
export function listening(more: Partial<SourceOptions> = {}): { options: SourceOptions; said: string[] } {
  const said: string[] = [];
  const warn = (text: string): void => void said.push(text);
  return { said, options: { name: "f", warn, ...more } };
}

export async function* streamOf<T>(items: Iterable<T>): AsyncGenerator<T> {
  yield* items;
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
