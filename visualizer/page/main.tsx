import "./browser-check.ts";
import "./visible-text.ts";
import { render } from "preact";
import { App } from "./app.tsx";
import { connect } from "./connection.ts";
import { afterPaint } from "./pace.ts";
import "./styles/base.css";
import "./styles/frame.css";
import "./styles/chart.css";
import "./styles/panes.css";
import "./styles/history.css";

// The key has become a cookie: keep it out of the address bar, of bookmarks and of shared screens.
if (new URLSearchParams(location.search).has("token")) history.replaceState(null, "", `/${location.hash}`);

const root = document.getElementById("app");
if (root !== null) {
  const start = (): void => {
    root.textContent = "";
    render(<App />, root);
    afterPaint(connect);
  };
  // Each picture is painted before the work for the next begins: the server's chart, the live one, the other panes.
  if (root.querySelector(".preview") === null) start();
  else afterPaint(start);
}
