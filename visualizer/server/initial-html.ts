/** Builds the page's HTML with its styles and initial data inlined. A cluster's chart is pre-rendered, so it appears before any script runs. */
import { shapesSvg } from "../chart/svg.ts";
import type { PageFile } from "./page-files.ts";
import { groupOf, usersFirst } from "../history/active-state.ts";
import type { Opening } from "../history/stream.ts";

/**
 * Inlines the style sheet, because a linked one would block the first paint.
 * @param nonce the style nonce in the Content-Security-Policy header of this response.
 */
export function withStyles(html: string, files: ReadonlyMap<string, PageFile>, nonce: string): string {
  const link = /<link rel="stylesheet"[^>]* href="([^"]+)">/;
  return html.replace(link, (_, path: string) => `<style nonce="${nonce}">${files.get(path)?.body.toString()}</style>`);
}

/** Embeds the initial data as JSON, and the pre-rendered chart. */
export function withOpening(html: string, opening: Opening): string {
  // Names and contexts are untrusted. Escaping `<` keeps them from closing the script element.
  const json = JSON.stringify(opening).replaceAll("<", "\\u003c");
  return html
    .replace("<!-- preview -->", () => preview(opening))
    .replace("<!-- opening -->", () => `<script type="application/json" id="opening">${json}</script>`);
}

/** Renders a static chart at the position that the live chart takes once the script has loaded. */
function preview({ layout, world }: Opening): string {
  if (layout?.view.hasTokens !== true) return "";
  const actors = world.actors.filter(({ machine }) => machine === layout.machine);
  const [group] = usersFirst(actors.map(({ actor }) => groupOf(actor)));
  const shown = actors.filter(({ actor }) => groupOf(actor) === group).sort((a, b) => (a.node < b.node ? -1 : 1));
  const shapes = shapesSvg(layout.drawing, { tokens: Object.fromEntries(shown.map(({ node, at }) => [node, at])) });
  const { width, height } = layout.drawing;
  return `<header class="top"><h1><span class="brand">Quorate</span></h1></header>
    <div class="panes view-cluster"><div class="glance"></div><div class="pane chart-pane"><div class="stage"><div class="picture"></div><div class="chart-view preview">
      <svg width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" aria-label="Statechart">${shapes}</svg>
    </div></div></div></div>`;
}
