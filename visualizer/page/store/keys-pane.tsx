/** Shows the keys of an ensemble, through the inspector's own client. Keys and values are rendered only as text. */
import { computed, signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import {
  emptyForm,
  isFor,
  type KeyName,
  type ReadEntry,
  withChosenKey,
  withRead,
  withTypedKey,
  withVersion,
} from "../../cluster/key-form.ts";
import { command } from "../state/connection.ts";
import { hello, phase } from "../state/model.ts";
import { textParam } from "../state/route.ts";
import { store } from "../state/selection.ts";
import { KeyList, Lifetime, valueText } from "./key-list.tsx";
import { Revisions } from "./revisions.tsx";
import { StoreHeading } from "./store-heading.tsx";

const operations = {
  get: "Read the key",
  update: "Write, unless somebody has changed the key since it was read",
  put: "Write, whatever the key holds",
  create: "Write, unless the key exists",
  touch: "Set only the lifetime",
  delete: "Delete the key",
};
type KeyOperation = keyof typeof operations;

const key = textParam("key");
const edited = signal(emptyForm);
const form = computed(() => withChosenKey(edited.value, { ensemble: store.value, key: key.value }));
/** The last read. Its entry is null if the key was absent. */
const stored = signal<(KeyName & { readonly entry: ReadEntry | null; readonly readAt: number }) | null>(null);
/** The newest call. Its code is `waiting`, `ok`, or that of an error. */
const last = signal({ code: "", text: "" });

const writesValue = (operation: KeyOperation): boolean => ["put", "create", "update"].includes(operation);

async function read({ ensemble, key: name }: KeyName) {
  const outcome = await command("kv.get", { ensemble, key: name });
  const entry = outcome.result as ReadEntry | null;
  if (outcome.ok && isFor(form.peek(), { ensemble, key: name }))
    stored.value = { ensemble, key: name, entry, readAt: Date.now() };
  return outcome;
}

async function run(operation: KeyOperation): Promise<void> {
  const asked = form.peek();
  const { ensemble, key: name, value: typed, isTagged, version, lifetime } = asked;
  const call = `${operation} ${name} in ${ensemble}`;
  const waiting = (last.value = { code: "waiting", text: `${call} …` });
  edited.value = { ...asked, isSent: asked.isSent || writesValue(operation) };
  const { ok, result, code, message } = await (operation === "get"
    ? read(asked)
    : command(`kv.${operation}`, {
        ensemble,
        key: name,
        ...(writesValue(operation) && { typed, isTagged }),
        ...(operation !== "delete" && { lifetime: lifetime.trim() }),
        ...(operation === "update" && { version }),
      }));
  const entry = result as ReadEntry | null;
  // The store does not tell whether a deleted key has existed.
  const done = operation === "delete" ? "absent now" : entry === null ? "absent" : "ok";
  if (last.peek() === waiting)
    last.value = { code: ok ? "ok" : code, text: `${call}: ${ok ? done : `${code}: ${message}`}` };
  if (ok)
    edited.value =
      operation === "get"
        ? withRead(form.peek(), asked, entry)
        : withVersion(form.peek(), asked, operation === "touch" ? version : (entry?.version ?? ""));
  if (operation !== "get") await read(asked);
}

async function revert(to: string, version: string): Promise<void> {
  const { ensemble, key: name } = form.peek();
  const { ok, code, message } = await command("kv.revert", { ensemble, key: name, to, version });
  await run("get");
  if (!ok) last.value = { code, text: `${code}: ${message}` };
}

export function KeysPane() {
  const { commands } = hello.value;
  const owner = store.value;
  // A key that a link or the list has chosen is read at once. One that is being typed is not.
  useEffect(() => {
    if (phase.value === "open" && key.value !== "" && owner !== "" && edited.peek() !== form.peek()) void run("get");
  }, [owner, key.value, phase.value]);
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
        <StoreHeading>Keys of</StoreHeading>
        <KeyList
          key={owner}
          ensemble={owner}
          choose={(chosen) => {
            key.value = chosen;
            void run("get");
          }}
        />
      </section>
      <section class="pane key-form" aria-label="One key">
        <h2>Read or write a key of {owner}</h2>
        <Form commands={commands} />
        {!commands.includes("kv.put") && (
          <p class="empty">Reading only: the inspector was started without --controls.</p>
        )}
        {stored.value !== null && isFor(stored.value, form.value) && (
          <Revisions
            of={stored.value}
            readAt={stored.value.readAt}
            revert={commands.includes("kv.revert") ? (to, version) => void revert(to, version) : undefined}
          />
        )}
      </section>
    </>
  );
}

function Form({ commands }: { readonly commands: readonly string[] }) {
  const { ensemble, value, isTagged, version, lifetime } = form.value;
  const { code, text } = last.value;
  const isPossible = (operation: KeyOperation): boolean =>
    commands.includes(`kv.${operation}`) &&
    key.value !== "" &&
    ensemble !== "" &&
    (value !== "" || !writesValue(operation)) &&
    (version !== "" || operation !== "update") &&
    (lifetime !== "" || operation !== "touch");
  const write = version === "" ? "put" : "update";
  const onEnter = (operation: KeyOperation) => (event: KeyboardEvent) => {
    if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    if (isPossible(operation)) void run(operation);
  };
  return (
    <>
      <label>
        key
        <input
          name="key"
          value={key.value}
          maxLength={1024}
          onInput={({ currentTarget }) => {
            edited.value = withTypedKey(form.value, currentTarget.value);
            key.value = currentTarget.value;
          }}
          onKeyDown={onEnter("get")}
        />
      </label>
      <Stored />
      <label class="grow">
        {`value (${isTagged ? "tagged JSON, as in an export" : "JSON or text"}): Enter writes, Shift+Enter adds a line`}
        <textarea
          name="value"
          placeholder='"" for an empty text'
          spellcheck={false}
          value={value}
          onInput={(event) => (edited.value = { ...form.value, value: event.currentTarget.value, isSent: false })}
          onKeyDown={onEnter(write)}
        />
      </label>
      <label>
        new lifetime, such as 60s, 30d or forever
        <input
          name="lifetime"
          placeholder="unchanged"
          value={lifetime}
          onInput={(event) => (edited.value = { ...form.value, lifetime: event.currentTarget.value })}
          onKeyDown={onEnter(value === "" ? "touch" : write)}
        />
      </label>
      <div class="buttons">
        {(Object.keys(operations) as KeyOperation[])
          .filter((operation) => commands.includes(`kv.${operation}`))
          .map((operation) => (
            <button
              type="button"
              class={operation === write ? "call" : undefined}
              data-operation={operation}
              title={operations[operation]}
              disabled={!isPossible(operation)}
              onClick={() => void run(operation)}
            >
              {operation}
            </button>
          ))}
      </div>
      <p role="status" class={["ok", "waiting"].includes(code) ? "hint" : "problem"} data-result={code}>
        {text}
      </p>
    </>
  );
}

function Stored() {
  const { entry, readAt = 0 } = stored.value !== null && isFor(stored.value, form.value) ? stored.value : {};
  return (
    <p data-stored>
      {entry === null && "The key is absent."}
      {entry && (
        <>
          {`version ${entry.version}, expires `}
          <Lifetime {...entry} readAt={readAt} /> {entry.text === undefined && valueText(entry)}
        </>
      )}
    </p>
  );
}
