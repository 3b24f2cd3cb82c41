/**
 * The controls that inject faults into the processes and the network of a local cluster. They appear only if the
 * inspector was started with controls.
 */
import { effect, signal, type Signal } from "@preact/signals";
import type { Json } from "#protocol/trace";
import { command } from "../state/connection.ts";
import { hello, isCutOff, isLive, knowledge, nodeCondition, presentFaults } from "../state/model.ts";
import { nodeNames } from "../state/members.ts";
import { chosenEnsemble, ensembles } from "../state/selection.ts";
import { notDoneText } from "../replay/experiments.ts";
import { colourOf } from "../widgets/palette.ts";
import { go } from "../state/route.ts";
import { Choice } from "../widgets/widgets.tsx";
import { steady } from "../widgets/memo.ts";

/** With more ensembles, only the chosen one has a button. */
const maxButtons = 12;

interface Feedback {
  readonly ok: boolean;
  readonly text: string;
}

const feedback = signal<Feedback | null>(null);
const busy = signal("");

async function run(name: string, args: Readonly<Record<string, Json>>, what: string): Promise<void> {
  busy.value = what;
  feedback.value = null;
  const outcome = await command(name, args);
  busy.value = "";
  feedback.value = outcome.ok
    ? { ok: true, text: `Done: ${what}.` }
    : { ok: false, text: notDoneText(outcome.message) };
}

export function ControlsPane() {
  const { controls, commands, mode } = hello.value;
  if (!controls)
    return (
      <section class="pane controls" aria-label="Controls">
        <h2>Controls</h2>
        <p class="empty">
          {mode === "recording"
            ? "A recording plays what happened: nothing can be done to its nodes."
            : "This inspector only reads. Start it with --controls to step leaders down and write keys; quorate up on this machine also stops, cuts off and slows down nodes."}
        </p>
      </section>
    );
  const names = nodeNames.value;
  const hasMany = ensembles.value.length > maxButtons;
  const has = (name: string): boolean => commands.includes(name);
  return (
    <section class="pane controls" aria-label="Controls">
      <h2>Controls</h2>
      {!isLive.value && <p class="empty">The page shows the past; what you do here happens now.</p>}
      <NodeTable names={names} has={has} />
      {has("peer.stepDown") && !isCutOff.value && (
        <p class="buttons">
          {hasMany && (
            <Choice
              label="Ensemble"
              names={ensembles.value}
              chosen={chosenEnsemble.value}
              choose={(name) => go({ group: name })}
            />
          )}
          {(hasMany ? [chosenEnsemble.value] : ensembles.value).map((ensemble) => {
            const known = knowledge.value.leadership(ensemble);
            const leader = known.kind === "led" ? known.peer : undefined;
            return (
              <button
                key={ensemble}
                type="button"
                data-control={`stepDown ${ensemble}`}
                disabled={leader === undefined || busy.value !== ""}
                onClick={() =>
                  leader !== undefined &&
                  void run(
                    "peer.stepDown",
                    { ensemble, node: leader.node },
                    `step ${leader.node} down as leader of ${ensemble}`,
                  )
                }
              >
                {leader === undefined
                  ? `${ensemble} has no ${known.kind === "none" ? "" : "known "}leader`
                  : `step ${leader.node} down (${ensemble})`}
              </button>
            );
          })}
        </p>
      )}
      {has("net.faults") && <Network names={names} />}
      <p
        role="status"
        class={feedback.value?.ok === false ? "problem" : "empty"}
        data-said={feedback.value === null ? "" : String(feedback.value.ok)}
      >
        {busy.value !== "" ? `${busy.value} …` : (feedback.value?.text ?? "")}
      </p>
    </section>
  );
}

function NodeTable({ names, has }: { readonly names: readonly string[]; readonly has: (name: string) => boolean }) {
  return (
    <table>
      <caption>Nodes</caption>
      <tbody>
        {names.map((node) => (
          <tr key={node}>
            <th scope="row">
              <span class={`badge c${colourOf(node)}`}>{node}</span>
            </th>
            <td>{isCutOff.value ? "not known" : nodeCondition(node)}</td>
            <td class="buttons">
              {(["pause", "resume", "kill", "restart"] as const)
                .filter((name) => has(`node.${name}`))
                .map((name) => (
                  <button
                    key={name}
                    type="button"
                    data-control={`${name} ${node}`}
                    disabled={busy.value !== ""}
                    onClick={() => void run(`node.${name}`, { node }, `${name} ${node}`)}
                  >
                    {name}
                  </button>
                ))}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const cut = signal<ReadonlySet<string>>(new Set());
const delayMs = signal("0");
const dropPercent = signal("0");

const networkFaults = steady(() => {
  const inForce = presentFaults.value;
  return { cut: inForce.cuts.flat(), delayMs: inForce.delayMs, dropPercent: inForce.dropPercent };
});

// The form begins with the faults in force, whichever button or page has set them.
effect(() => {
  cut.value = new Set(networkFaults.value.cut);
  delayMs.value = String(networkFaults.value.delayMs);
  dropPercent.value = String(networkFaults.value.dropPercent);
});

function Network({ names }: { readonly names: readonly string[] }) {
  const toggle = (node: string): void => {
    const next = new Set(cut.peek());
    if (!next.delete(node)) next.add(node);
    cut.value = next;
  };
  const apply = (): void => {
    const faults = {
      cut: [...cut.peek()].sort(),
      delayMs: Number(delayMs.peek()),
      dropPercent: Number(dropPercent.peek()),
    };
    void run("net.faults", faults, "network changed");
  };
  const heal = (): void => {
    cut.value = new Set();
    delayMs.value = "0";
    dropPercent.value = "0";
    void run("net.faults", { cut: [], delayMs: 0, dropPercent: 0 }, "network healed");
  };
  return (
    <fieldset class="network">
      <legend>Network between nodes</legend>
      <div class="buttons" role="group" aria-label="Nodes cut off from the others">
        cut off:
        {names.map((node) => (
          <label key={node} class="toggle near">
            <input type="checkbox" data-cut={node} checked={cut.value.has(node)} onChange={() => toggle(node)} />
            {node}
          </label>
        ))}
      </div>
      <Amount label="delay each message, ms" name="delay" max={10_000} text={delayMs} />
      <Amount label="lose so many of 100" name="drop" max={100} text={dropPercent} />
      <div class="buttons">
        <button type="button" data-control="network" disabled={busy.value !== ""} onClick={apply}>
          Apply
        </button>
        <button type="button" data-control="heal" disabled={busy.value !== ""} onClick={heal}>
          Heal
        </button>
      </div>
    </fieldset>
  );
}

function Amount({
  label,
  text,
  ...field
}: Readonly<{ label: string; name: string; max: number; text: Signal<string> }>) {
  return (
    <label>
      {label}
      <input
        type="number"
        min="0"
        {...field}
        value={text}
        onInput={(event) => (text.value = event.currentTarget.value)}
      />
    </label>
  );
}
