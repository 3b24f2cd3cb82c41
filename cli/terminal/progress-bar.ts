/** Shows how far a long command has come: as a bar on a terminal, and otherwise as occasional lines. */
import process from "node:process";
import type { Terminal } from "./output.ts";

const width = 30;
const everyMs = 100;
const clearLine = "\r\u001b[K";
/**
 * Without a terminal, a stage prints its first line this long after its first item, and further lines at the second
 * interval.
 */
const firstLineMs = 2000;
const lineEveryMs = 10_000;

const systemNowMs = (): number => performance.now();

/** One line on a terminal, which is erased at the end. */
export class ProgressBar {
  readonly #write: (text: string) => void;
  readonly #nowMs: () => number;
  #drawnMs = Number.NEGATIVE_INFINITY;
  #isDrawn = false;

  constructor(write: (text: string) => void, nowMs: () => number = systemNowMs) {
    this.#write = write;
    this.#nowMs = nowMs;
  }

  /** @param share the part that is done, from 0 to 1. If it is unknown, a marker moves through the bar. */
  show(what: string, share: number | undefined, cells = width): void {
    const nowMs = this.#nowMs();
    if (nowMs - this.#drawnMs < everyMs) return;
    this.#drawnMs = nowMs;
    this.#isDrawn = true;
    const done = Math.max(0, Math.min(1, share ?? 0));
    const marker = `${"-".repeat(Math.floor(nowMs / everyMs) % (cells - 2))}###`;
    const bar = (share === undefined ? marker : "#".repeat(Math.round(done * cells))).padEnd(cells, "-");
    const percent = share === undefined ? "" : ` ${String(Math.floor(done * 100)).padStart(3)} %`;
    // A line that wraps could not be erased.
    this.#write(clearLine + `[${bar}]${percent} ${what}`.slice(0, (process.stderr.columns || 80) - 1));
  }

  end(): void {
    if (this.#isDrawn) this.#write(clearLine);
    this.#isDrawn = false;
  }
}

/** The progress of a bulk command on standard error, with its rate. With `--json` it shows only on a terminal. */
export class Progress {
  readonly #terminal: Terminal;
  readonly #isJson: boolean;
  readonly #nowMs: () => number;
  readonly #bar: ProgressBar;
  #stage = { what: "", totalBytes: undefined as number | undefined, startMs: 0, entries: 0, bytes: 0 };
  #dueMs: number | undefined;
  #warning = "";

  constructor(terminal: Terminal, { json }: { readonly json?: true }, nowMs: () => number = systemNowMs) {
    this.#terminal = terminal;
    this.#isJson = json === true;
    this.#nowMs = nowMs;
    this.#bar = new ProgressBar(terminal.err, nowMs);
  }

  /** Runs `work`, and erases the bar however it ends. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } finally {
      this.erase();
    }
  }

  /** Starts a stage, whose counts begin at zero. */
  begin(what: string, totalBytes?: number): void {
    this.#stage = { what, totalBytes, startMs: this.#nowMs(), entries: 0, bytes: 0 };
    this.#dueMs = undefined;
  }

  add(entries: number, bytes = 0): void {
    this.#stage.entries += entries;
    this.#stage.bytes += bytes;
    const { bytes: done, totalBytes } = this.#stage;
    this.show(totalBytes === undefined ? undefined : Math.min(1, done / Math.max(1, totalBytes)));
  }

  /** Shows the stage, if that is due. A stage that counts nothing calls this instead of `add`. */
  show(share: number | undefined): void {
    const nowMs = this.#nowMs();
    const isBar = this.#terminal.isInteractive === true;
    this.#dueMs ??= isBar ? nowMs : nowMs + firstLineMs;
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + (isBar ? everyMs : lineEveryMs);
    const text = this.#text(nowMs);
    if (isBar) this.#bar.show(text, share, width / 2);
    else if (!this.#isJson)
      this.#terminal.err(`${text}${share === undefined ? "" : ` (${Math.floor(share * 100)} %)`}\n`);
  }

  /** Prints a warning, unless it equals the previous one. */
  warnOnce(text: string): void {
    if (text === this.#warning) return;
    this.#warning = text;
    this.erase();
    if (!this.#isJson) this.#terminal.err(`warning: ${text}\n`);
  }

  /** Erases the bar, so that a message can be printed. The next progress draws it again. */
  erase(): void {
    this.#bar.end();
  }

  #text(nowMs: number): string {
    const { what, startMs, entries, bytes } = this.#stage;
    const perSecond = 1000 / Math.max(1, nowMs - startMs);
    const count = (value: number): string => Math.round(value).toLocaleString("en-US");
    const parts = entries === 0 ? [] : [`${count(entries)} entries`];
    if (bytes > 0) parts.push(`${count(bytes / 1e6)} MB`, `${((bytes * perSecond) / 1e6).toFixed(1)} MB/s`);
    else if (entries > 0) parts.push(`${count(entries * perSecond)}/s`);
    return parts.length === 0 ? what : `${what}: ${parts.join(", ")}`;
  }
}
