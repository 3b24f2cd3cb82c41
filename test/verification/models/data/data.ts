/** Runs the data model within given bounds, defines the ensembles to explore, and formats the result. */
import { DataModel } from "./data-model.ts";
import type { DataOptions, DataFault } from "./data-rules.ts";
import { describeSearch } from "../search/report.ts";
import { search, type SearchOptions, type SearchResult } from "../search/search.ts";

/** The ensembles to explore, each with its sequence of views. */
export const ensembles = {
  three: { members: 3, views: [0b111] },
  five: { members: 5, views: [0b11111] },
  /** One member is replaced by another. */
  moved: { members: 2, views: [0b01, 0b10] },
  /** One of two is removed, and added again. */
  returned: { members: 2, views: [0b11, 0b01, 0b11] },
  /** One of three is replaced. */
  replaced: { members: 4, views: [0b0111, 0b1011] },
} as const;

export const defaultData: DataOptions & SearchOptions = {
  ...ensembles.three,
  epochs: 3,
  writes: 2,
  losses: 1,
  damages: 0,
  slowCopies: 0,
  without: [],
  asksToSettle: false,
  maxStates: 30_000_000,
};

export function exploreData(partial: Partial<DataOptions & SearchOptions>): SearchResult<DataFault> {
  const options = { ...defaultData, ...partial };
  const model = new DataModel(options);
  return search(model, model.begin(), options);
}

export function describeData(options: DataOptions, result: SearchResult<DataFault>, seconds: number): string {
  const { views, epochs, writes, losses, damages, slowCopies, without } = options;
  const names = views.map((view) => [0, 1, 2, 3, 4].filter((n) => ((view >> n) & 1) === 1).map((n) => `n${n + 1}`));
  const faults = `${losses} lost disks, ${damages} damaged objects, ${slowCopies} slow copies`;
  const bounds = `members ${names.join(", then ")}; epochs to ${epochs}, ${writes} writes or deletions, ${faults}`;
  return describeSearch(bounds, without, result, seconds);
}
