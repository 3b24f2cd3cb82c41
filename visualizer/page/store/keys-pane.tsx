/** Shows the keys of an ensemble, through the inspector's own client. Keys and values are rendered only as text. */
import { signal } from "@preact/signals";
import type { Json } from "#protocol/trace";
import { command, type CommandOutcome } from "../state/connection.ts";
import { hello } from "../state/model.ts";
import { store, stores } from "../state/selection.ts";
import { KeyList } from "./key-list.tsx";
import { go } from "../state/route.ts";
import { Choice, TableHead } from "../widgets/widgets.tsx";

const operations = ["get", "put", "create", "update", "delete"] as const;
type KeyOperation = (typeof operations)[number];

interface OperationLine {
  readonly id: number;
  readonly what: string;
  readonly key: string;
  readonly ensemble: string;
  /** The outcome, or null while the command is running. */
  readonly outcome: CommandOutcome | null;
  readonly tookMs: number;
}

const key = signal("");
const value = signal("");
const versionText = signal("");
const lines = signal<readonly OperationLine[]>([]);
let lastId = 0;

const maxLines = 50;

function field(result: Json, name: string): Json | undefined {
  if (typeof result !== "object" || result === null || Array.isArray(result)) return undefined;
  return (result as { readonly [key: string]: Json })[name];
}

async function run(operation: KeyOperation, ensemble: string): Promise<void> {
  lastId += 1;
  const id = lastId;
  const args: Record<string, Json> = { ensemble, key: key.peek() };
  if (operation === "put" || operation === "create" || operation === "update") args["typed"] = value.peek();
  if (operation === "update") args["version"] = versionText.peek();
  const line: OperationLine = { id, what: operation, key: key.peek(), ensemble, outcome: null, tookMs: 0 };
  lines.value = [line, ...lines.peek()].slice(0, maxLines);
  const began = performance.now();
  const outcome = await command(`kv.${operation}`, args);
  const done = { ...line, outcome, tookMs: Math.round(performance.now() - began) };
  lines.value = lines.peek().map((each) => (each.id === id ? done : each));
  const found = field(outcome.result, "version");
  if (outcome.ok && typeof found === "string") versionText.value = found;
}

export function KeysPane() {
  const { commands } = hello.value;
  const owner = store.value;
  if (!commands.includes("kv.get"))
    return (
      <section class="pane keys" aria-label="Keys">
        <h2>Keys</h2>
        <p class="empty">
          This inspector has no client for keys
          {hello.value.mode === "recording"
            ? ": a recording answers nobody."
            : ". Start it with quorate up or quorate inspect."}
        </p>
      </section>
    );
  return (
    <>
      <section class="pane keys" aria-label="Keys">
        <div class="buttons">
          <h2>Keys of</h2>
          <Choice
            label="Ensemble"
            names={stores.value}
            chosen={owner}
            choose={(name) => {
              versionText.value = "";
              go({ group: name });
            }}
          />
        </div>
        <KeyList
          key={owner}
          ensemble={owner}
          choose={(chosen) => {
            key.value = chosen;
            void run("get", owner);
          }}
        />
      </section>
      <section class="pane keys" aria-label="One key">
        <h2>Read or write a key of {owner}</h2>
        <Form owner={owner} commands={commands} />
        {!commands.includes("kv.put") && (
          <p class="empty">Reading only: the inspector was started without --controls.</p>
        )}
        <table class="results" hidden={lines.value.length === 0}>
          <caption>Results, newest first</caption>
          <TableHead columns={["call", "key", "result", "version", "ms"]} />
          <tbody>
            {lines.value.map((line) => (
              <Result key={line.id} line={line} />
            ))}
          </tbody>
        </table>
      </section>
    </>
  );
}

function Form({ owner, commands }: { readonly owner: string; readonly commands: readonly string[] }) {
  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        void run("get", owner);
      }}
    >
      <label>
        key
        <input
          name="key"
          value={key.value}
          required
          maxLength={1024}
          onInput={(event) => (key.value = event.currentTarget.value)}
        />
      </label>
      <label>
        value (JSON or text)
        <input name="value" value={value.value} onInput={(event) => (value.value = event.currentTarget.value)} />
      </label>
      <label>
        version (for update)
        <input
          name="version"
          value={versionText.value}
          onInput={(event) => (versionText.value = event.currentTarget.value)}
        />
      </label>
      <div class="buttons">
        {operations
          .filter((operation) => commands.includes(`kv.${operation}`))
          .map((operation) => (
            <button
              key={operation}
              type={operation === "get" ? "submit" : "button"}
              data-operation={operation}
              disabled={key.value === "" || owner === ""}
              onClick={() => operation !== "get" && void run(operation, owner)}
            >
              {operation === "get" ? operation : `${operation} in ${owner}`}
            </button>
          ))}
      </div>
    </form>
  );
}

function Result({ line }: { readonly line: OperationLine }) {
  const { outcome } = line;
  const version = outcome === null ? undefined : field(outcome.result, "version");
  return (
    <tr data-result={outcome === null ? "waiting" : outcome.ok ? "ok" : outcome.code}>
      <td>
        {line.what} <span class="hint">in {line.ensemble}</span>
      </td>
      <td>{line.key}</td>
      <td>
        {outcome === null ? "asked" : outcome.ok ? resultText(outcome.result) : `${outcome.code}: ${outcome.message}`}
      </td>
      <td>
        {typeof version === "string" && (
          <button type="button" title="Use this version for an update" onClick={() => (versionText.value = version)}>
            {version}
          </button>
        )}
      </td>
      <td>{outcome === null ? "" : line.tookMs}</td>
    </tr>
  );
}

function resultText(result: Json): string {
  if (result === null) return "absent";
  const hidden = field(result, "hidden");
  if (typeof hidden === "string") return `(${hidden}, hidden without --show-values)`;
  const shown = field(result, "value");
  return shown === undefined ? "done" : JSON.stringify(shown);
}
