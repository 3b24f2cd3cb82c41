/** Exports a chart: as SVG or PNG of the current view, or as Mermaid of its declaration. */
import { chartSvg } from "../../chart/svg.ts";
import type { MachineChart } from "../../history/stream.ts";
import { drawn } from "./chart-view.ts";
import { durableChart } from "../durable/durable-state.ts";
import { askMermaid, command } from "../state/connection.ts";
import { hasTokens, lastTaken, shown } from "../state/selection.ts";

/** @throws when the browser cannot paint it, or the inspector does not answer. */
export async function saveChart({ name }: MachineChart, format: "SVG" | "PNG" | "Mermaid"): Promise<void> {
  if (format === "Mermaid") return save(await mermaidOf(name), `${name}.mmd`);
  const drawing = drawn.peek()?.drawing;
  if (drawing === undefined) return undefined;
  const tokens = Object.fromEntries(shown.peek().map(({ node, at }) => [hasTokens.peek() ? node : "", at]));
  const svg = chartSvg(drawing, { tokens, last: lastTaken.peek() });
  if (format === "SVG") return save(new Blob([svg], { type: "image/svg+xml" }), `${name}.svg`);
  return save(await pngOf(svg), `${name}.png`);
}

async function mermaidOf(name: string): Promise<Blob> {
  const durable = durableChart.peek()?.source;
  const { ok, result, message } = await (durable ? command("actors.mermaid", durable) : askMermaid(name));
  if (!ok) throw new Error(message);
  return new Blob([result as string], { type: "text/plain" });
}

/** Renders the SVG at twice its size, for high-resolution screens. */
async function pngOf(svg: string): Promise<Blob> {
  const image = new Image();
  const loaded = new Promise((resolve, reject) => {
    image.addEventListener("load", resolve);
    image.addEventListener("error", () => reject(new Error("The browser could not paint the chart; save it as SVG.")));
  });
  image.src = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(svg)}`;
  await loaded;
  const canvas = document.createElement("canvas");
  canvas.width = image.width * 2;
  canvas.height = image.height * 2;
  const context = canvas.getContext("2d");
  if (context === null) throw new Error("The browser has no canvas; save the chart as SVG.");
  context.fillStyle = "#fff";
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(image, 0, 0, canvas.width, canvas.height);
  const blob = await new Promise<Blob | null>((resolve) => canvas.toBlob(resolve, "image/png"));
  if (blob === null) throw new Error("The browser could not make a PNG; save the chart as SVG.");
  return blob;
}

function save(blob: Blob, name: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}
