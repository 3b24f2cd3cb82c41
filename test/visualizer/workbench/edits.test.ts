// @module-tag users-xstate
/** An edit that keeps a machine's behaviour keeps every step of a path. Source: docs/guides/INSPECTOR.md, "Try a file". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { assign, createMachine, fromPromise, spawnChild } from "xstate";
import { defineModel } from "#coverage/engine/define-model";
import { type SavedSimulation, Simulation } from "#visualizer/workbench/simulation";
import { viewOf } from "#visualizer/workbench/view";

const size = 3;
const target = fc.nat(size - 1);
const state = fc.record({
  actor: fc.constantFrom("none", "inline", "shared", "own", "two"),
  delay: fc.constantFrom(0, 10, 20, 30),
  guard: fc.constantFrom("named", "inline"),
  spawns: fc.boolean(),
  targets: fc.tuple(target, target, target, target),
});
const states = fc.array(state, { minLength: size, maxLength: size });
/** A machine of two parallel regions. */
const behaviour = fc.tuple(states, states);
type Behaviour = typeof behaviour extends fc.Arbitrary<infer T> ? T : never;

/** How a behaviour is written: the suffix of each name, and choices of form. */
const firstSpelling = {
  id: 0,
  regions: [0, 0],
  states: [0, 0, 0],
  actors: 0,
  guards: 0,
  nests: 0,
  reverses: 0,
  ids: 0,
};
type Spelling = typeof firstSpelling;

/** One save changes names or the form in one way. */
const edit = fc.tuple(fc.constantFrom(...(Object.keys(firstSpelling) as (keyof Spelling)[])), fc.nat(7));

function edited(spelling: Spelling, [part, bits]: [keyof Spelling, number]): Spelling {
  const old = spelling[part];
  return { ...spelling, [part]: typeof old === "number" ? old + 1 : old.map((one, at) => one + ((bits >> at) & 1)) };
}

const job = fromPromise(async () => 1);

/** Each transition adds its place to the context, with the output of an actor. */
function machineOf(regions: Behaviour, spelling: Spelling) {
  const note = (place: string) =>
    assign({ log: ({ context, event }) => [...context["log"], `${place} ${JSON.stringify(event["output"])}`] });
  const inOrder = <T>(list: T[]): T[] => (spelling.reverses % 2 === 0 ? list : list.toReversed());
  const nameOf = (at: number): string => `s${at}v${spelling.states[at]}`;
  const stateOf = ({ actor, delay, guard, spawns, targets }: Behaviour[0][number], place: string) => {
    const to = (at: number, what: string) => ({ target: nameOf(targets[at]!), actions: note(`${place} ${what}`) });
    const invoke = (src: unknown, what: string) => ({
      src,
      ...(spelling.ids % 2 === 1 && { id: `id ${place} ${what}` }),
      onDone: to(0, `${what} done`),
      onError: to(1, `${what} failed`),
    });
    const shared = invoke(`shared${spelling.actors}`, "shared");
    const invoked = {
      none: [],
      inline: [invoke(job, "inline")],
      shared: [shared],
      own: [invoke(`own ${place} ${spelling.actors}`, "own")],
      two: inOrder([shared, invoke(job, "inline")]),
    };
    return {
      invoke: invoked[actor],
      entry: spawns ? assign({ job: ({ spawn }) => spawn(job) }) : spawnChild(job, { id: `helper ${place}` }),
      ...(delay > 0 && { after: { [delay + Number(place[0])]: to(2, "timer") } }),
      on: { [`go${place[0]}`]: { ...to(3, "go"), guard: guard === "named" ? `may${spelling.guards}` : () => false } },
    };
  };
  const written = regions.map((own, region) => {
    const inner = own.map((one, at) => [nameOf(at), stateOf(one, `${region}.${at}`)] as const);
    const body = { initial: nameOf(0), states: Object.fromEntries(inOrder(inner)) };
    const name = `r${region}v${spelling.regions[region]}`;
    return [name, spelling.nests % 2 === 0 ? body : { initial: "inner", states: { inner: body } }] as const;
  });
  const config = { id: `m${spelling.id}`, type: "parallel", context: { log: [] }, states: Object.fromEntries(written) };
  return createMachine(config as never);
}

const simulate = (drawn: Behaviour, spelling: Spelling, saved: SavedSimulation | null) =>
  new Simulation(defineModel(machineOf(drawn, spelling)), JSON.parse(JSON.stringify(saved)) as SavedSimulation | null);

/** Returns what each step has done, and how many actors have ended up to it. */
const storyOf = ({ path }: Simulation) =>
  path.map(({ step: { world } }) => [world.snapshot.context.log, world.nowMs, world.settled.size]);

it("drawn edits that keep a machine's behaviour keep every step of a drawn path", () => {
  const clicks = fc.array(fc.tuple(fc.nat(), fc.boolean()), { minLength: 4, maxLength: 12 });
  fc.assert(
    fc.property(behaviour, clicks, fc.array(edit, { minLength: 1, maxLength: 4 }), (drawn, clicked, edits) => {
      const first = simulate(drawn, firstSpelling, null);
      for (const [at, [choice, isOwn]] of clicked.entries()) {
        const inputs = viewOf(first).inputs.filter(({ preview }) => !preview.startsWith("fails"));
        const { kind, label, transitions } = inputs[choice % inputs.length]!;
        // A click on the chart overrides the guard of an event.
        if (kind === "event" && isOwn) first.takeTransition(transitions);
        else first.applyInput(label, kind === "resolve" && isOwn ? String(at) : "");
      }
      let { saved } = first;
      let spelling = firstSpelling;
      for (const one of edits) {
        spelling = edited(spelling, one);
        const next = simulate(drawn, spelling, saved);
        expect({ notice: next.notice, cursor: next.cursor, story: storyOf(next) }).toEqual({
          notice: "",
          cursor: clicked.length,
          story: storyOf(first),
        });
        ({ saved } = next);
      }
    }),
    { numRuns: 25 },
  );
});
