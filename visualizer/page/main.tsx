import "./browser-check.ts";
import "./widgets/interaction.ts";
import "./widgets/visible-text.ts";
import { render } from "preact";
import { App } from "./app.tsx";
import { connect } from "./state/connection.ts";
import { afterPaint } from "./state/pace.ts";
import { Tooltip } from "./widgets/tooltip.tsx";
import "./styles/base.css";
import "./styles/frame.css";
import "./styles/chart.css";
import "./styles/panes.css";
import "./styles/history.css";
import "./styles/replay.css";
import "./styles/picture.css";
import "./styles/application.css";

// The key is in a cookie now, so it is removed from the address, where bookmarks and shared screens would expose it.
if (new URLSearchParams(location.search).has("token")) history.replaceState(null, "", `/${location.hash}`);

const root = document.getElementById("app");
if (root !== null) {
  const start = (): void => {
    root.textContent = "";
    render(
      <>
        <App />
        <Tooltip />
      </>,
      root,
    );
    afterPaint(connect);
  };
  // Each stage is painted before the next one begins: the server's preview, the live chart, and then the other panes.
  if (root.querySelector(".preview") === null) start();
  else afterPaint(start);
}
