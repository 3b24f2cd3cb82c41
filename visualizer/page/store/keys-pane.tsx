/** Shows the keys of an ensemble, through the inspector's own client. Keys and values are rendered only as text. */
import { computed, signal } from "@preact/signals";
import type { Json } from "#protocol/trace";
import { emptyForm, type KeyName, withChosenKey, withTypedKey, withVersion } from "../../cluster/key-form.ts";
import { command, type CommandOutcome } from "../state/connection.ts";
import { hello } from "../state/model.ts";
import { store, stores } from "../state/selection.ts";
import { KeyList, valueText } from "./key-list.tsx";
import { go, textParam } from "../state/route.ts";
import { Choice, TableHead } from "../widgets/widgets.tsx";

const operations = ["get", "put", "create", "update", "delete"] as const;
type KeyOperation = (typeof operations)[number];

interface OperationLine extends KeyName {
  readonly id: number;
  readonly what: string;
  /** The outcome, or null while the command is running. */
  readonly outcome: CommandOutcome | null;
  readonly tookMs: number;
}

const key = textParam("key");
const edited = signal(emptyForm);
const form = computed(() => withChosenKey(edited.value, { ensemble: store.value, key: key.value }));
const lines = signal<readonly OperationLine[]>([]);
let lastId = 0;

const maxLines = 50;

function field(result: Json, name: string): Json | undefined {
  if (typeof result !== "object" || result === null || Array.isArray(result)) return undefined;
  return (result as { readonly [key: string]: Json })[name];
}

const writesValue = (operation: KeyOperation): boolean => operation !== "get" && operation !== "delete";

async function run(operation: KeyOperation): Promise<void> {
  lastId += 1;
  const id = lastId;
  const { ensemble, key: name, value, version } = form.peek();
  const args: Record<string, Json> = { ensemble, key: name };
  if (writesValue(operation)) args["typed"] = value;
  if (operation === "update") args["version"] = version;
  edited.value = { ...form.peek(), isSent: writesValue(operation) || form.peek().isSent };
  const line: OperationLine = { id, what: operation, key: name, ensemble, outcome: null, tookMs: 0 };
  lines.value = [line, ...lines.peek()].slice(0, maxLines);
  const began = performance.now();
  const outcome = await command(`kv.${operation}`, args);
  const done = { ...line, outcome, tookMs: Math.round(performance.now() - began) };
  lines.value = lines.peek().map((each) => (each.id === id ? done : each));
  const found = field(outcome.result, "version");
  if (outcome.ok && typeof found === "string") edited.value = withVersion(form.peek(), line, found);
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
          <Choice label="Ensemble" names={stores.value} chosen={owner} choose={(name) => go({ group: name })} />
        </div>
        <KeyList
          key={owner}
          ensemble={owner}
          choose={(chosen) => {
            key.value = chosen;
            void run("get");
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
  const { value, version } = form.value;
  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        void run("get");
      }}
    >
      <label>
        key
        <input
          name="key"
          value={key.value}
          required
          maxLength={1024}
          onInput={({ currentTarget }) => {
            edited.value = withTypedKey(form.value, currentTarget.value);
            key.value = currentTarget.value;
          }}
        />
      </label>
      <label>
        value (JSON or text)
        <input
          name="value"
          placeholder='"" for an empty text'
          value={value}
          onInput={(event) => (edited.value = { ...form.value, value: event.currentTarget.value, isSent: false })}
        />
      </label>
      <label>
        version (for update)
        <input
          name="version"
          value={version}
          onInput={(event) => (edited.value = { ...form.value, version: event.currentTarget.value })}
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
              disabled={key.value === "" || owner === "" || (writesValue(operation) && value === "")}
              onClick={() => operation !== "get" && void run(operation)}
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
  const useVersion = (): void => {
    edited.value = { ...withChosenKey(form.value, line), version: version as string };
    go({ group: line.ensemble });
    key.value = line.key;
  };
  return (
    <tr
      class={outcome?.ok === false ? "problem" : undefined}
      data-result={outcome === null ? "waiting" : outcome.ok ? "ok" : outcome.code}
    >
      <td>
        {line.what} <span class="hint">in {line.ensemble}</span>
      </td>
      <td>{line.key}</td>
      <td>
        {outcome === null
          ? "asked"
          : outcome.ok
            ? resultText(line.what, outcome.result)
            : `${outcome.code}: ${outcome.message}`}
      </td>
      <td>
        {typeof version === "string" && (
          <button type="button" title="Use this key and version for an update" onClick={useVersion}>
            {version}
          </button>
        )}
      </td>
      <td>{outcome === null ? "" : line.tookMs}</td>
    </tr>
  );
}

function resultText(operation: string, result: Json): string {
  if (result === null) return "absent";
  // The store does not tell whether a deleted key has existed.
  return operation === "delete" ? "absent now" : valueText(result as object);
}
