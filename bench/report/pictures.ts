/** Draws tables as bar charts. Each row has its own scale from zero, a bar for each median and a line for its range. */
import { median } from "#cli/bench/load";
import type { PartResult } from "../results.ts";
import { formatNumber, type Row, rowsOf } from "./tables.ts";

/** The tables that have a picture, with its file. */
export const pictureFiles: Readonly<Record<string, string>> = {
  throughput: "bench.svg",
  failover: "bench-outages.svg",
  scale: "bench-scale.svg",
};

const panelWidth = 420;
const labelWidth = 175;
const barWidth = 180;
const lineHeight = 18;

function drawRow({ name, values }: Row, titles: PartResult["titles"]): string[] {
  const most = Math.max(...[...values.values()].flat()) || 1;
  const xOf = (value: number): number => labelWidth + Math.round((barWidth * value) / most);
  const bars = [...values].flatMap(([system, all], n) => {
    const y = (n + 2) * lineHeight;
    const [low, middle, high] = [xOf(Math.min(...all)), xOf(median(all)), xOf(Math.max(...all))];
    const color = system === "quorate" ? "#60a5fa" : "#cbd5e1";
    return [
      `<text x="${labelWidth - 6}" y="${y + 4}" text-anchor="end">${titles[system]}</text>`,
      `<rect x="${labelWidth}" y="${y - 7}" width="${middle - labelWidth}" height="14" fill="${color}"/>`,
      `<line x1="${low}" x2="${high}" y1="${y}" y2="${y}" stroke="#0f172a"/>`,
      `<text x="${high + 6}" y="${y + 4}">${formatNumber(median(all))}</text>`,
    ];
  });
  return [`<text x="12" y="${lineHeight}" font-weight="600">${name}</text>`, ...bars];
}

export function drawTable(run: PartResult, table: string): string {
  const rows = rowsOf(run, table);
  const columns = Math.min(2, rows.length);
  const panelHeight = (Math.max(...rows.map(({ values }) => values.size)) + 2) * lineHeight;
  const [width, height] = [columns * panelWidth, Math.ceil(rows.length / columns) * panelHeight];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" viewBox="0 0 ${width} ${height}" font-family="system-ui, sans-serif" font-size="12" fill="#0f172a">`,
    `<title>Medians and ranges of ${table}</title>`,
    `<rect width="${width}" height="${height}" fill="#ffffff"/>`,
    ...rows.flatMap((row, n) => [
      `<g transform="translate(${(n % columns) * panelWidth} ${Math.floor(n / columns) * panelHeight})">`,
      ...drawRow(row, run.titles),
      "</g>",
    ]),
    "</svg>\n",
  ].join("\n");
}
