/** Formats a row of a Markdown table. A missing figure is an empty cell. */
export function tableLine(cells: readonly (string | number | null | undefined)[]): string {
  return `| ${cells.map((cell) => cell?.toLocaleString("en") ?? "").join(" | ")} |`;
}
