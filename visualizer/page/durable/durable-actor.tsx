/** Shows one durable actor: first what is wrong in its family, and then its children, context and history. */
import type { ActorView, JobView, MemberView, StepView, ValueIndex } from "../../cluster/actor-views.ts";
import { unknownStates } from "../../cluster/actor-standing.ts";
import { eventName } from "../../chart/wording.ts";
import { Action, type ActorName, type Operator, SendForm, useOperator } from "./durable-controls.tsx";
import { durableChart } from "./durable-state.ts";
import { hello } from "../state/model.ts";
import { Doubt } from "../widgets/reply.tsx";
import { go } from "../state/route.ts";
import { clockText, durationText, hiddenText } from "../widgets/text.ts";
import { type Known, lastKnown } from "../../history/known.ts";
import { storedEpisode } from "../../episodes/stored-episode.ts";
import { play } from "../replay/replay.ts";
import { ValueTree } from "../widgets/value-tree.tsx";
import type { Json } from "#protocol/trace";

interface Props {
  readonly target: ActorName;
  readonly reply: Known<ActorView>;
  /** The actor or descendant whose context and history are shown. */
  readonly member: MemberView | undefined;
  readonly step: number | undefined;
  readonly showStep: (step: number | undefined) => void;
  readonly showMember: (member: MemberView) => void;
}

type TextOf = (index: ValueIndex) => string;

const nameOf = (type: string): string =>
  eventName(durableChart.value?.definition, type.replace(/^xstate\.invoke\.\d+\./, ""));
const titleOf = ({ id, src }: MemberView): string =>
  src.length > 0 && /^\d+\./.test(id) ? nameOf(src.at(-1) ?? id) : id;
const standingOf = ({ status, state }: MemberView): string => `${status === "error" ? "crashed" : status} in ${state}`;

/** The list and the chart lie between an actor's button and this pane, and have many stops of the Tab key. */
const takeFocus = (heading: HTMLElement | null): void => heading?.focus();

export function DurableActor({ target, reply, member, step, showStep, showMember }: Props) {
  const operator = useOperator(target);
  const { family = [], steps = [], more = 0, value } = lastKnown(reply) ?? {};
  const textOf: TextOf = (index) => value?.[index] ?? hiddenText;
  const outcome = operator.outcome.value;
  return (
    <section class="pane durable durable-actor" aria-label="One actor">
      <div class="buttons" ref={takeFocus} tabIndex={-1}>
        <h2 class="grow">Actor {target.id}</h2>
        {member !== undefined && (
          <Action
            operator={operator}
            verb="delete"
            label="Delete"
            loss="Its history and children go with it, and its unfinished work becomes drops."
          />
        )}
        <button type="button" onClick={() => go({ node: null })}>
          Close
        </button>
      </div>
      {outcome !== null && (
        <p role="status" class={outcome.phase === "failed" ? "problem" : "hint"}>
          {outcome.text}
        </p>
      )}
      <Doubt about={reply} />
      {member?.status === "active" && (
        <Standing member={member} last={steps.findLast((one) => one.dropReason === undefined)} textOf={textOf} />
      )}
      {family.map((one, at) => (
        <div
          key={one.address}
          class={at === 0 ? "member" : "member child"}
          data-member={titleOf(one)}
          data-status={one.status}
        >
          <p>
            {family.length > 1 && (
              <button type="button" aria-pressed={one === member} onClick={() => showMember(one)}>
                {at === 0 ? one.id : `child ${titleOf(one)}`}
              </button>
            )}{" "}
            <strong>{standingOf(one)}</strong>
            {one.dropped > 0 && `, dropped inputs: ${one.dropped}`}
          </p>
          <Ending member={one} operator={operator} textOf={textOf} />
          {one.jobs.map((job) => (
            <Job key={job.number} job={job} member={one} operator={operator} textOf={textOf} />
          ))}
        </div>
      ))}
      {more > 0 && <p class="empty">{`${more} more children: see quorate actors get.`}</p>}
      {member === family[0] && member?.status === "active" && (
        <SendForm operator={operator} events={handledBy(member)} />
      )}
      {!hello.value.commands.includes("actors.send") && (
        <p class="empty">To send, retry, skip or delete, start the inspector with --controls.</p>
      )}
      {member !== undefined && (
        <>
          <h3>Context of {titleOf(member)}</h3>
          <div data-context>
            <Context text={textOf(member.context)} />
          </div>
          <h3>History, newest first</h3>
          <ReplayButton member={member} steps={steps} />
          <ol>
            {steps.toReversed().map((one, at) => (
              <Step
                key={`${one.step} ${steps.length - at}`}
                entry={one}
                isOpen={one.step === step}
                show={showStep}
                textOf={textOf}
              />
            ))}
          </ol>
          {(steps[0]?.step ?? 1) > 1 && (
            <p class="empty" data-left-out>{`The steps before step ${steps[0]?.step} are no longer stored.`}</p>
          )}
        </>
      )}
    </section>
  );
}

/** Says what is wrong with an actor that has no failing job. */
function Standing({
  member,
  last,
  textOf,
}: Readonly<{ member: MemberView; last: StepView | undefined; textOf: TextOf }>) {
  const chart = durableChart.value;
  const lost =
    String(chart?.source.src) === String(member.src) && chart ? unknownStates(chart.definition, member.paths) : [];
  return (
    <>
      {lost.length > 0 && (
        <p class="problem" data-standing="outdated">
          {`The current chart has no state ${lost.join(", ")}. An older version stored this actor, so it needs migrate.`}
        </p>
      )}
      {last?.event.startsWith("xstate.error.") === true && (
        <div class="job failing" data-standing="erred">
          <p>{`It is in ${member.state}, because ${nameOf(last.event)}.`}</p>
          {last.payload !== undefined && <pre class="problem">{textOf(last.payload)}</pre>}
        </div>
      )}
    </>
  );
}

function ReplayButton({ member, steps }: Readonly<{ member: MemberView; steps: readonly StepView[] }>) {
  const episode = storedEpisode(titleOf(member), steps);
  if (episode === undefined || String(durableChart.value?.source.src) !== String(member.src)) return null;
  return (
    <button type="button" class="link" onClick={() => play(episode)}>
      Replay
    </button>
  );
}

function handledBy({ paths }: MemberView): string[] {
  const transitions = durableChart.value?.source.src.length === 0 ? durableChart.value.definition.transitions : [];
  const own = transitions.filter(({ source, ignored }) => !ignored && (source === "" || paths.includes(source)));
  return [...new Set(own.map(({ eventType }) => eventType))].filter((type) => !/^$|^xstate\.|\*$/.test(type));
}

type MemberProps = Readonly<{ member: MemberView; operator: Operator; textOf: TextOf }>;

function Ending({ member: { address, status, result, alert }, operator, textOf }: MemberProps) {
  const cause = status === "error" ? (result ?? alert) : alert;
  if (cause === undefined) return result === undefined ? null : <pre>{`Output: ${textOf(result)}`}</pre>;
  return (
    <div class="job failing" data-error>
      <pre class="problem">{textOf(cause)}</pre>
      {status === "error" && <p>This error has ended the actor, so it takes no more events.</p>}
      {alert !== undefined && (
        <div class="buttons">
          <Action
            operator={operator}
            verb="skip"
            label="Clear the alert"
            args={{ member: address }}
            loss="It no longer counts as failing, and its failing jobs never run."
          />
        </div>
      )}
    </div>
  );
}

function Job({ job, member, operator, textOf }: MemberProps & { readonly job: JobView }) {
  const { number, kind, name, attempts, error } = job;
  const args = { member: member.address, job: number };
  return (
    <div class={error === undefined ? "job" : "job failing"} data-job={kind} data-phase={job.phase}>
      <p>
        <strong>{`${kind} ${nameOf(name)}`}</strong> <span class="hint">{`job ${number}`}</span>
      </p>
      <p>{`${attempts === 0 ? "" : `Attempts: ${attempts}. `}${scheduleOf(job)}`}</p>
      {error !== undefined && (
        <>
          <pre class="problem">{textOf(error)}</pre>
          {job.diagnosis !== undefined && (
            <details data-diagnosis>
              <summary>Causes and stack</summary>
              <pre>{textOf(job.diagnosis)}</pre>
            </details>
          )}
          <div class="buttons">
            <Action operator={operator} verb="retry" label="Retry now" args={args} />
            <Action
              operator={operator}
              verb="skip"
              label="Skip"
              args={args}
              loss={`A skipped job never runs${kind === "promise" ? ", and its state gets an error" : ""}.`}
            />
          </div>
        </>
      )}
    </div>
  );
}

function scheduleOf({ phase, nextMs, error }: JobView): string {
  if (phase === "hung") return "It hangs. A retry aborts this attempt.";
  if (nextMs === null) return "It waits for a retry or a skip.";
  const leftMs = nextMs - Date.now();
  if (phase === "running") return `It has begun, and was due ${durationText(-leftMs)} ago.`;
  if (leftMs <= 0) return `It has been due for ${durationText(-leftMs)}.`;
  return `${error === undefined ? "Due" : "Next try"} at ${clockText(nextMs)}, in ${durationText(leftMs)}.`;
}

/** An open step shows its payload, and the chart shows its state. */
function Step({
  entry,
  isOpen,
  show,
  textOf,
}: Readonly<{ entry: StepView; isOpen: boolean; show: Props["showStep"]; textOf: TextOf }>) {
  const { step, atMs, event, state, payload, dropReason } = entry;
  return (
    <li data-step={step} aria-current={isOpen || undefined}>
      <button type="button" class="item" aria-expanded={isOpen} onClick={() => show(isOpen ? undefined : step)}>
        <span>
          <span class="link">{nameOf(event)}</span> {dropReason === undefined ? `→ ${state}` : "was dropped"}
        </span>
        <span class="hint">{clockText(atMs)}</span>
      </button>
      {dropReason !== undefined && (
        <p class="problem" data-dropped>
          {textOf(dropReason)}
        </p>
      )}
      {isOpen && <pre data-payload>{payload === undefined ? "No payload." : textOf(payload)}</pre>}
    </li>
  );
}

/** A context that is hidden, or cut at its limit, is no JSON, and stays text. */
function Context({ text }: { readonly text: string }) {
  try {
    return /^\{\s*"/.test(text) ? <ValueTree value={JSON.parse(text) as Json} /> : <pre>{text}</pre>;
  } catch {
    return <pre>{text}</pre>;
  }
}
