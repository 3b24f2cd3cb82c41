/**
 * docs/reference/FINDINGS.md, "Mistakes that XState ignores": each is reported, and its correct neighbours are not confirmed.
 */
import { describe, expect, it } from "vitest";
import {
  and,
  assign,
  createMachine,
  enqueueActions,
  fromCallback,
  fromPromise,
  log,
  not,
  raise,
  spawnChild,
  stateIn,
} from "xstate";
import { mistakesOf } from "#coverage/check/mistakes/mistakes";

// oxlint-disable-next-line typescript/no-explicit-any -- the charts of these tests are untyped
type Args = any;
/** The transition from `shut` to `open`, and further parts of `open`, of the root and of the implementations. */
type Parts = { go?: object; open?: object; root?: object; given?: object };
type Row = [name: string, parts: Parts, verdict?: RegExp];

function expectVerdict(...[, { go, open, root, given }, verdict]: Row): void {
  const states = { shut: { on: { go: { target: "open" } } }, open: { on: { close: "shut" }, ...open } };
  const { cond, ...rest } = (go ?? {}) as Args;
  Object.assign(states.shut.on.go, rest);
  const machine = createMachine({ context: { n: 0 }, initial: "shut", states, ...root } as Args, given);
  // The development build of XState, which vitest loads, refuses `cond`. The production build copies it.
  if (cond) Object.assign(machine.states["shut"]!.transitions.get("go")![0]!, { cond });
  const found = mistakesOf(machine).map((one) => `${one.doubts.length === 0 ? "confirmed" : "listed"} ${one.message}`);
  expect(found).toEqual(verdict ? [expect.stringMatching(verdict)] : []);
}

const set = assign({ n: 1 });
const isFew = ({ context }: Args): boolean => context.n < 2;
const isFewLater = async ({ context }: Args): Promise<boolean> => context.n < 2;
const src = fromPromise(async () => 1);
const fail = (): never => {
  throw new Error("no");
};

describe("keys and values", () => {
  it.each<Row>([
    ["cond", { go: { cond: isFew } }, /^confirmed.*"cond".*mean "guard"/],
    ["cond beside guard", { go: { cond: isFew, guard: isFew } }, /^listed/],
    ["in", { go: { in: "#a" } }, /^confirmed.*stateIn/],
    ["a misspelt guard", { go: { gaurd: isFew } }, /^confirmed.*mean "guard"/],
    ["action", { go: { action: set } }, /^confirmed.*mean "actions"/],
    ["action as a label", { go: { action: "Open the door" } }, /^listed/],
    ["a misspelt target", { open: { after: { 5: { traget: "shut" } } } }, /^confirmed.*mean "target"/],
    ["internal: false", { go: { internal: false } }, /^listed.*"reenter"/],
    ["internal: true", { go: { internal: true } }],
    ["actions of a state", { open: { actions: set } }, /^confirmed.*mean "entry"/],
    ["a state's list of buttons", { open: { actions: ["edit", "delete"] } }, /^listed/],
    ["a hook of the application", { open: { onEnter: isFew } }, /^listed/],
    ["onEntry", { open: { onEntry: "set" }, given: { actions: { set } } }, /^confirmed/],
    ["a misspelt after", { open: { afer: { 5: "shut" } } }, /^confirmed.*mean "after"/],
    ["onError beside invoke", { open: { invoke: { src }, onError: "shut" } }, /^confirmed.*into "invoke"/],
    ["the same beside a handler", { open: { invoke: { src, onError: {} }, onError: "shut" } }, /^listed/],
    ["a misspelt onDone", { open: { invoke: [{ src, ondone: "shut" }] } }, /^confirmed.*mean "onDone"/],
    ["data of invoke", { open: { invoke: { src, data: { n: 1 } } } }, /^listed.*mean "input"/],
    ["an event outside on", { open: { slam: "shut" } }, /^listed.*into "on"/],
    ["a whole transition outside on", { open: { SLAM: { target: "shut" } } }, /^confirmed.*into "on"/],
    ["a misspelt key with a guard's name", { go: { gaurd: "isFew" } }, /^confirmed/],
    ["after inside on", { open: { on: { after: { 5: "shut" } } } }, /^listed.*name of an event/],
    ["an event that is called after", { open: { on: { after: "shut" } } }],
    ["always inside on", { open: { on: { always: "shut" } } }, /^listed/],
    ["an event of XState 4", { open: { on: { "done.invoke.load": "shut" } } }, /^listed.*XState 4/],
    ["an action as a transition", { open: { on: { close: set } } }, /^confirmed.*never runs/],
    ["a transition as an action", { open: { entry: { guard: isFew, actions: set } } }, /^confirmed/],
    ["a misspelt type", { open: { type: "finale" } }, /^confirmed.*mean "final"/],
    ["an output that the root drops", { open: { type: "final", output: 1 } }, /^listed/],
    ["an output that it passes on", { open: { type: "final", output: 1 }, root: { output: isFew } }],
    ["guards in the chart", { root: { guards: { isFew } } }, /^listed.*setup/],
    ["harmless leftovers", { root: { predictableActionArguments: true, tsTypes: {}, schema: {}, types: {} } }],
    [
      "valid keys",
      {
        go: { meta: {}, description: "", reenter: true },
        open: { id: "o", route: {}, tags: "t", after: { 5: "shut" }, on: { x: undefined, "a.*": {}, "*": {} } },
      },
    ],
  ])("%s", expectVerdict);
});

describe("functions and actors", () => {
  const late = async ({ enqueue }: Args): Promise<void> => {
    await Promise.resolve();
    enqueue(set);
  };
  const early = async ({ enqueue }: Args): Promise<void> => {
    enqueue(set);
    await Promise.resolve();
  };
  it.each<Row>([
    ["an async guard", { go: { guard: isFewLater } }, /^confirmed.*async/],
    [
      "a named operand",
      { go: { guard: and([not("few" as never)]) }, given: { guards: { few: isFewLater } } },
      /^confirmed/,
    ],
    ["an async helper", { go: { guard: (args: Args) => isFewLater(args) } }, /^confirmed/],
    ["a guard that is always true", { go: { guard: async () => true } }, /^listed/],
    ["an async guard that is not used", { given: { guards: { isFewLater } } }],
    ["an async assign", { go: { actions: assign((async () => ({ n: 1 })) as Args) } }, /^confirmed/],
    ["a stored promise", { go: { actions: assign({ n: isFewLater }) } }, /^listed/],
    ["an async plain action", { go: { actions: isFewLater } }],
    ["enqueue after await", { go: { actions: enqueueActions(late as Args) } }, /^confirmed/],
    ["enqueue before await", { go: { actions: enqueueActions(early as Args) } }],
    ["a signature of XState 4", { go: { guard: (context: Args) => context.n > 0 } }, /^listed.*XState 4/],
    ["its event", { root: { entry: (_: Args, event: Args) => event.type } }, /^confirmed.*XState 4/],
    [
      "parameters of that name",
      {
        root: { entry: { type: "track", params: {} } },
        given: { actions: { track: (_: Args, event: Args) => event.type } },
      },
    ],
    ["no src", { open: { invoke: { onDone: "shut" } } }, /^confirmed/],
    ["a spawned function", { open: { entry: spawnChild(isFewLater as Args) } }, /^confirmed/],
    ["one in the context", { root: { context: ({ spawn }: Args) => ({ n: spawn(async () => 1) }) } }, /^confirmed/],
    ["a first callback that throws", { root: { invoke: { src: fromCallback(fail) } } }, /^confirmed the start/],
    ["the same with onError", { root: { invoke: { src: fromCallback(fail), onError: {} } } }],
    ["one of XState 5", { go: { guard: (args: Args) => args.context.n > 0 } }],
    ["a function as an actor", { open: { invoke: { src: isFewLater } } }, /^confirmed.*fromPromise/],
    [
      "placeholders of actors",
      { open: { invoke: [{ src: "a" }, { src: "b" }] }, given: { actors: { a: {}, b: fail } } },
    ],
    ["one systemId twice", { open: { invoke: Array(2).fill({ src, systemId: "a" }) } }, /^confirmed/],
    ["one after the other", { root: { invoke: { src, systemId: "a" } }, open: { invoke: { src, systemId: "a" } } }],
    ["a first action that throws", { root: { entry: fail } }, /^confirmed the start/],
    ["a named one", { root: { entry: "fail" }, given: { actions: { fail } } }],
    ["a later one", { open: { entry: fail } }],
  ])("%s", expectVerdict);
});

describe("names and events", () => {
  const raising = (type: string, options?: object): object => ({ entry: raise({ type }, options) });
  it.each<Row>([
    ["an action", { go: { actions: { type: "cuont" } }, given: { actions: { count: set } } }, /^listed.*mean "count"/],
    ["an action that is provided later", { go: { actions: ["step1", "step2"] }, given: { actions: { step1: set } } }],
    ["an actor", { open: { entry: spawnChild("laod") }, given: { actors: { load: src } } }, /^listed.*mean "load"/],
    ["a delay", { open: { after: { puase: "shut" } }, given: { delays: { pause: 5 } } }, /^listed.*mean "pause"/],
    ["a delay with a unit", { open: { after: { "5s": "shut" } } }, /^listed.*milliseconds/],
    ["a state", { go: { guard: stateIn("shot") } }, /^listed.*mean "shut"/],
    ["a misspelt event", { open: raising("cloes") }, /^confirmed.*mean "close"/],
    [
      "an enqueued one",
      { go: { actions: enqueueActions(({ enqueue }) => enqueue.raise({ type: "CLOSE" })) } },
      /^confirmed/,
    ],
    ["another word", { open: raising("closed") }, /^listed/],
    [
      "an event that wakes always",
      { open: { ...raising("cloes"), always: { guard: isFew, target: "shut" } } },
      /^listed/,
    ],
    ["an event for a wildcard", { open: raising("door.x"), root: { on: { "door.*": {} } } }],
    ["an event of another state", { open: raising("go") }, /^listed.*arrives in/],
    ["the same with a delay", { open: raising("go", { delay: 5 }) }],
    ["a handled event", { go: { actions: raise({ type: "close" }) } }],
  ])("%s", expectVerdict);
});

describe("overwritten assignments", () => {
  const store = assign({ n: ({ event }: Args) => event.n });
  const go = { actions: store };
  const inner = { initial: "a", states: { a: { entry: set } } };
  it.each<Row>([
    ["by an entry action", { go, open: { entry: set } }, /^confirmed.*context.n.*"open"/],
    ["by an initial state", { go, open: inner }, /^confirmed.*"open.a"/],
    ["by a function", { go, open: { entry: assign(({ context }) => ({ ...context, n: null })) } }, /^confirmed/],
    ["by a named action", { go, open: { entry: "set" }, given: { actions: { set } } }, /^listed/],
    ["a constant", { go: { actions: assign({ n: 5 }) }, open: { entry: set } }, /^listed/],
    ["a shared assignment", { go, open: { entry: set, exit: store } }, /^listed/],
    ["a reset before a value", { go: { actions: [assign({ n: 0 }), store] } }],
    ["an increment", { go, open: { entry: assign({ n: ({ context }) => context.n + 1 }) } }],
    ["a copy", { go, open: { entry: assign({ n: 0, last: ({ context: { n } }) => n }) } }],
    ["a reader between them", { go, open: { entry: [isFew, set] } }],
    ["a log between them", { go, open: { entry: [log(), set] } }],
    ["a missing action between them", { go, open: { entry: ["save", set] } }],
    ["an actor's input", { go, open: { ...inner, invoke: { src, input: isFew } } }],
    ["a state that is not entered again", { open: { entry: set, on: { put: { target: "open", ...go } } } }],
    ["one that is", { open: { entry: set, on: { put: { target: "open", reenter: true, ...go } } } }, /^confirmed/],
  ])("%s", expectVerdict);
});

describe("writes to the context", () => {
  const context = { n: 0, list: [], user: { name: "" }, seen: new Set(), url: new URL("a:b"), page: null };
  const by = (actions: (args: Args) => unknown, root: object = { context }): Parts => ({ go: { actions }, root });
  const made = { context: ({ input }: Args) => ({ list: [], router: input?.router }) };
  const bump = (counter: Args): void => void (counter.n += 1);
  const draftOf = (base: object, edit: (draft: Args) => unknown): unknown => edit({ ...base });
  it.each<Row>([
    ["a field", by(({ context }) => (context.n = 1)), /^confirmed.*context.n in place: use assign/],
    ["through the argument", by((args) => args.context.n++), /^confirmed.*context.n /],
    ["under another name", by(({ context: own }) => delete own.n), /^confirmed.*context.n /],
    ["a computed field", by(({ context, event }) => (context[event.key] = 1)), /^confirmed.*writes context /],
    ["Object.assign", by(({ context, event }) => Object.assign(context, event)), /^confirmed/],
    ["a list", by(({ context: { list } }) => list.push(1)), /^confirmed.*context.list /],
    ["a list that a function makes", by(({ context }) => context.list.push(1), made), /^confirmed/],
    ["a set", by(({ context }) => context.seen?.add(1)), /^confirmed.*context.seen /],
    [
      "through a variable",
      by(({ context }) => {
        const { user } = context;
        user.name = "ann";
      }),
      /^confirmed.*context.user.name /,
    ],
    ["in a helper", by(({ context }) => bump(context)), /^confirmed.*context.n /],
    ["in a callback", by(({ context, event }) => event.all.map(() => context.n++)), /^confirmed/],
    ["in enqueueActions", by(enqueueActions(({ context }: Args) => void context.n++) as Args), /^confirmed/],
    [
      "in a named action that is used twice",
      { go: { actions: "up" }, open: { exit: "up" }, given: { actions: { up: ({ context }: Args) => context.n++ } } },
      /^confirmed/,
    ],
    ["an object that arrives later", by(({ context }) => (context.page.title = "")), /^listed/],
    ["an instance", by(({ context }) => (context.url.hash = ""))],
    ["a ref", by(({ context }) => (context.page.current = 1))],
    ["a method of a service", by(({ context }) => context.router.push("/"), made)],
    ["a copy", by(({ context }) => [...context.list].sort(bump as Args))],
    ["a copy for a helper", by(({ context }) => bump({ ...context }))],
    ["a draft of the same name", by(({ context }) => draftOf(context, (context) => context.n++))],
    ["the event", by(({ context, event }) => (event.n = context.n))],
  ])("%s", expectVerdict);
});
