/** The flag `--effort` of the commands that search a statechart. */
import { InvalidArgumentError, Option } from "commander";

const efforts: Readonly<Record<string, number>> = { low: 0.25, normal: 1, medium: 1, high: 4 };

export function effortOption(): Option {
  return new Option(
    "--effort <level>",
    "steps of the search: low, normal, high, or a factor (default: normal, which is 1)",
  ).argParser(effortOf);
}

function effortOf(text: string): number {
  const level = text.trim().toLowerCase();
  const value = Object.hasOwn(efforts, level) ? efforts[level] : Number(text);
  if (value === undefined || !(value >= 0.01 && value <= 1000))
    throw new InvalidArgumentError("low, normal, high, or a factor from 0.01 to 1000 is wanted.");
  return value;
}
