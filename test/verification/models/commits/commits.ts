/** Runs the commit model within given bounds, and formats the result. */
import { CommitModel } from "./commit-model.ts";
import type { CommitFault, CommitOptions } from "./commit-rules.ts";
import { describeSearch } from "../search/report.ts";
import { search, type SearchOptions, type SearchResult } from "../search/search.ts";

export const defaultCommits: CommitOptions & SearchOptions = {
  commits: 1,
  writes: 1,
  hasDiskFaults: false,
  only: null,
  without: [],
  maxStates: 30_000_000,
};

export function exploreCommits(partial: Partial<CommitOptions & SearchOptions>): SearchResult<CommitFault> {
  const options = { ...defaultCommits, ...partial };
  const model = new CommitModel(options);
  return search(model, model.begin(), options);
}

export function describeCommits(options: CommitOptions, result: SearchResult<CommitFault>, seconds: number): string {
  const { commits, writes, hasDiskFaults, without } = options;
  const bounds = `${commits} commits, ${writes} single-key writes, ${hasDiskFaults ? "any number of" : "no"} disk faults`;
  return describeSearch(bounds, without, result, seconds);
}
