// @module-tag isolated
/** docs/reference/GENERATED_TESTS.md, "After a change": each change of a chart is named once, and nothing else is. */
import fc from "fast-check";
import { afterEach, describe, expect, it, vi } from "vitest";
import { handlersIn } from "#coverage/suite/handler-list";
import { defineModel } from "#coverage/coverage";
import { planWithSearch } from "#coverage/check/plan-tests";
import { sized } from "#test/support/short-run";
import { differences, edited, listedFileOf, machineOf, write } from "../chart-source.ts";
import { failures } from "../failures.ts";

afterEach(() => void vi.unstubAllEnvs());

const checkout = `{ id: "checkout", initial: "cart", context: { tries: 0, user: { name: "" } }, states: {
  cart: { on: { order: { guard: ({ event }) => event.cents > 99, target: "paying" }, "ui:help": "help" } },
  help: { meta: { page: "/help" }, after: { 500: "cart" } },
  paying: { invoke: { src: "pay", onDone: "paid", onError: "failed" }, on: { cancel: "cart" } },
  failed: { on: { retry: { target: "paying", actions: ["warn", assign({ tries: ({ context }) => context.tries + 1 })] } } },
  paid: { type: "final" } } }`;
const text = write(checkout);

describe("an edit", () => {
  it.each([
    ['cancel: "cart"', "", 'lost "cancel" in paying is now ignored; it went to cart'],
    ['"paying", actions', '"cart", actions', 'changed "retry" in failed goes to cart; it went to paying'],
    ["500:", "400:", "changed the timer of 500 ms in help now takes 400 ms"],
    ["500:", "900:", "changed the timer of 500 ms in help now takes 900 ms"],
    ['500: "cart"', "", "lost the timer of 500 ms in help no longer fires; it went to cart"],
    ['"warn", ', "", 'changed "retry" in failed no longer runs warn'],
    ["tries + 1", "tries + 2", 'changed "retry" in failed leaves context.tries as 2; it was 1'],
    ["tries: 0", "tries: 5", "changed the start leaves context.tries as 5; it was 0"],
    ["> 99", "> 999", 'changed "order" in cart is now refused by the guard event.cents > 999; it went to paying'],
    ['"/help"', '"/"', `changed "ui:help" in cart leaves the meta of help as { page: '/' }; it was { page: '/help' }`],
  ])("of %s to %s is one difference, which a failing test says too", async (before, after, line) => {
    const config = edited(checkout, [before, after]);
    expect(await differences(text, config)).toEqual([line]);
    expect(failures(text, machineOf(config)).map((one) => one.split("\n")[0])).toContain(line.replace(/^\w+ /, ""));
  });

  it.each([
    ["cancel:", 'hold: "help", cancel:', ['new "hold" in paying goes to help']],
    ['name: ""', 'name: "", age: 0', ["new the field context.user.age"]],
    ['"warn",', '"warn", assign({ late: true }),', ["new the field context.late"]],
    [
      ', "ui:help": "help"',
      "",
      ['lost "ui:help" in cart is now ignored; it went to help', "lost the state help is no longer reached"],
    ],
    [
      ', onError: "failed"',
      "",
      [
        'lost the error of "pay" in paying now stops the machine; it went to failed',
        "lost the state failed is no longer reached",
      ],
    ],
    ["event.cents > 99", "!(100 > event.cents)", []],
    ["paid: {", "unused: {}, paid: {", []],
    ['id: "checkout"', 'id: "shop"', []],
  ])("of %s to %s gives %j", async (before, after, lines) => {
    expect(await differences(text, edited(checkout, [before, after]))).toEqual(lines);
  });

  it("that renames a field is not repeated for each step that sets it", async () => {
    expect(await differences(text, checkout.replaceAll("tries", "attempts"))).toEqual([
      "lost the field context.tries no longer exists",
      "new the field context.attempts",
    ]);
  });

  it("of the way in which data is stored blames no transition that still works", async () => {
    const door = (value: string): string => `{ context: { mode: 0 }, initial: "a", states: { c: {},
      a: { on: { unlock: { target: "b", actions: assign({ mode: ${value} }) } } },
      b: { on: { push: { guard: ({ context }) => context.mode === ${value}, target: "c" } } } } }`;
    expect(await differences(write(door("1")), door('"open"'))).toEqual([
      `changed "unlock" in a leaves context.mode as 'open'; it was 1`,
    ]);
  });

  it("that removes a fallback names the guards that are left", async () => {
    const loan = `{ initial: "draft", states: { review: {}, approved: {}, draft: { on: { skip: "approved",
      submit: [{ guard: ({ event }) => event.amount > 100, target: "review" }, "approved"] } } } }`;
    expect(await differences(write(loan), edited(loan, [', "approved"]', "]"]))).toEqual([
      'lost "submit" in draft has lost a branch, and is now handled only if event.amount > 100; that branch went to approved',
    ]);
  });

  it.each(["crypto.randomUUID()", "Math.random()"])("that shifts the seed of %s blames no later step", async (draw) => {
    const config = `{ context: { id: 0 }, initial: "a", states: { c: {},
      a: { on: { ack: {}, beat: {}, start: { target: "b", actions: assign({ id: () => ${draw} }) } } },
      b: { on: { again: { target: "c", actions: assign({ id: () => ${draw} }) } } } } }`;
    const keep = [{ start: "", labels: ["ack", "beat", "start", "again"] }];
    const file = listedFileOf(planWithSearch(defineModel(machineOf(config)), { keep, cover: ["transitions"] }));
    expect(await differences(file, edited(config, ["ack: {}, beat: {},", ""]))).toEqual([
      'lost "ack" in a is now ignored; it stayed there',
      'lost "beat" in a is now ignored; it stayed there',
    ]);
  });

  it("shows no secret, also where a long value is cut, and no command of a CI runner", async () => {
    vi.stubEnv("SHOP_TOKEN", "hidden".repeat(80));
    const config = edited(checkout, ["context.tries + 1", '"##[error]" + process.env.SHOP_TOKEN']);
    expect(await differences(text, config)).toEqual([expect.stringContaining("***'; it was 1")]);
    const [message = ""] = failures(text, machineOf(config));
    expect(message).not.toContain("hidden");
    expect(message.split("\n")[0]).toContain(String.raw`##\u005berror]***`);
  });
});

describe("a transition that needs a new payload", () => {
  const branch = (guard: string): string =>
    edited(checkout, ['cancel: "cart"', `cancel: [{ guard: ({ event }) => ${guard}, target: "help" }, "cart"]`]);
  const config = branch('event.why === "lost"');

  it("is new", async () => {
    expect(await differences(text, config)).toEqual(['new "cancel" in paying goes to help if event.why === "lost"']);
  });

  it("is new if no step tries its guard", async () => {
    const failing = edited(checkout, [
      "after:",
      'on: { fail: { guard: ({ event }) => event.error instanceof TypeError, target: "failed" } }, after:',
    ]);
    expect(await differences(text, failing)).toEqual([
      'new "fail" in help goes to failed if event.error instanceof TypeError',
    ]);
  });

  it("is not new if a weaker search has only missed it", async () => {
    const weak = planWithSearch(defineModel(machineOf(config), { events: { order: { large: { cents: 100 } } } }));
    expect(listedFileOf(weak)).toContain("// - paying --cancel--> help");
    expect(await differences(listedFileOf(weak), config)).toEqual([]);
  });
});

it.each(["flat", "nested", "parallel"])("any edits of a %s chart's transitions are named exactly", async (layout) => {
  const size = 4;
  // A cell is the distance to the target of one event in one state, or 0 if the state ignores that event.
  const table = fc.array(fc.nat(size - 1), { minLength: 2 * size, maxLength: 2 * size });
  const stateAt = (at: number): string => `s${at % size}`;
  const pathAt = (at: number): string => (layout === "flat" ? "" : "main.") + stateAt(at);
  const configOf = (cells: readonly number[]): string => {
    const states = Array.from({ length: size }, (_, state) => {
      const own = cells.flatMap((cell, at) =>
        cell > 0 && at % size === state ? `e${at}: { target: "${stateAt(at + cell)}", actions: count }` : [],
      );
      return `${stateAt(state)}: { on: { next: "${stateAt(state + 1)}", ${own.join()} } }`;
    });
    const main = `initial: "s0", states: { ${states.join()} }`;
    const lamp = 'lamp: { initial: "off", states: { off: { on: { a: "on" } }, on: { on: { z: "off" } } } }';
    const nested = `initial: "main", states: { main: { ${main} } }`;
    const root = { flat: main, nested, parallel: `type: "parallel", states: { main: { ${main} }, ${lamp} }` }[layout];
    return `((count) => ({ context: { n: 0 }, ${root} }))(assign({ n: ({ context }) => context.n + 1 }))`;
  };
  const law = fc.asyncProperty(table, table, async (old, now) => {
    const expected = old.flatMap((was, at) => {
      const is = now[at] ?? 0;
      const step = `"e${at}" in ${pathAt(at)}`;
      if (was === is) return [];
      if (was === 0) return `new ${step} goes to ${pathAt(at + is)}`;
      const past = `it went to ${pathAt(at + was)}`;
      return is === 0 ? `lost ${step} is now ignored; ${past}` : `changed ${step} goes to ${pathAt(at + is)}; ${past}`;
    });
    const found = await differences(write(configOf(old)), configOf(now));
    expect(found.toSorted()).toEqual(expected.toSorted());
    expect(found.map((line) => line[0]).join("")).toMatch(/^l*c*n*$/);
  });
  // The new plan of this pair lacks a combination of states through which the old tests lead.
  const example: [number[], number[]] = [
    [1, 3, 3, 2, 1, 3, 1, 1],
    [0, 1, 2, 3, 0, 1, 2, 0],
  ];
  await fc.assert(law, { examples: [example], numRuns: sized(8, 100), endOnFailure: true });
});

describe("a handler that moves", () => {
  const leaves = ["p.a", "p.b", "q.c", "q.d"];
  /** The handlers that each state declares, as source text. `main` contains `p` and `q`. */
  type Placed = Readonly<Record<string, string | undefined>>;
  const configOf = (placed: Placed, isParallel = false): string => {
    const on = (key: string, more = ""): string =>
      /^(after|entry)/.test(placed[key] ?? "")
        ? `${placed[key]}, on: { ${more} }`
        : `on: { ${more} ${placed[key] ?? ""} }`;
    const leaf = (key: string, next: string): string => `${key}: { id: "${key}", ${on(key, `next: "#${next}",`)} }`;
    const main = `main: { initial: "p", ${on("main")}, states: {
      p: { initial: "a", ${on("p")}, states: { ${leaf("a", "b")}, ${leaf("b", "c")} } },
      q: { initial: "c", ${on("q")}, states: { ${leaf("c", "d")}, ${leaf("d", "x")} } } } }`;
    const top = `top: { initial: "main", ${on("top")}, states: { ${main}, ${leaf("x", "y")}, ${leaf("y", "a")} } }`;
    const lamp = 'lamp: { initial: "off", states: { off: { on: { up: "on" } }, on: { on: { down: "off" } } } }';
    const root = isParallel ? `type: "parallel", states: { ${top}, ${lamp} }` : `initial: "top", states: { ${top} }`;
    return `{ context: { n: 0 }, ${on("root")}, ${root} }`;
  };
  const after = async (old: Placed, now: Placed, isParallel = false): Promise<string[]> =>
    (await differences(write(configOf(old, isParallel)), configOf(now, isParallel))).map((line) =>
      line.replaceAll(/top\.(main\.)?/g, ""),
    );
  const stop = 'stop: "#x"';
  const timer = 'after: { 50: "#x" }';
  const onlyInA = 'stop: { guard: ({ context }) => context.n === 0, target: "#x" }';
  const busy = "entry: assign({ n: 1 }), exit: assign({ n: 0 })";
  const add = (amount: number): string => `add: { actions: assign({ n: ({ context }) => context.n + ${amount} }) }`;

  it.each<[Placed, Placed, string[]]>([
    [{ a: stop }, { p: stop }, ['new "stop" in p.b goes to x']],
    [{ p: stop }, { a: stop }, ['lost "stop" in p.b is now ignored; it went to x']],
    [{ p: stop }, { b: stop }, ['lost "stop" in p.a is now ignored; it went to x']],
    [{ a: timer }, { p: timer }, ["new the timer of 50 ms in p.b goes to x"]],
    [{ p: timer }, { a: timer }, ["lost the timer of 50 ms in p.b can no longer come; it went to x"]],
    [{ a: stop, b: stop }, { p: stop }, []],
    [{ a: stop }, { p: stop, b: "stop: undefined" }, []],
    [{ p: stop }, { main: stop, q: "stop: {}" }, []],
    [{ p: stop, b: "stop: undefined" }, { a: stop }, []],
    [{ p: stop }, { p: stop, b: "stop: undefined" }, ['lost "stop" in p.b is now ignored; it went to x']],
    [{ p: add(1) }, { a: add(1), b: add(1) }, []],
    [{ a: stop, b: busy }, { p: onlyInA, b: busy }, ['new no test covers "stop" in p when context.n === 0 refuses']],
    [{ p: onlyInA, b: busy }, { a: stop, b: busy }, []],
    [
      { main: add(1), d: add(2) },
      { main: add(1), q: add(2) },
      ['changed "add" in q.c takes the handler of q; it took a different one of main'],
    ],
  ])("from %j to %j gives %j", async (old, now, lines) => {
    expect(await after(old, now)).toEqual(lines);
  });

  it("between a region and its parallel state changes nothing", async () => {
    expect(await after({ top: add(1) }, { root: add(1) }, true)).toEqual([]);
    expect(await after({ root: add(1) }, { top: add(1) }, true)).toEqual([]);
  });

  it("to a new parent is new in the states that lacked it", async () => {
    const flat = `{ initial: "a", states: { x: { id: "x" }, a: { on: { next: "b", ${stop} } }, b: {} } }`;
    const grouped = `{ initial: "open", states: { x: { id: "x" },
      open: { initial: "a", on: { ${stop} }, states: { a: { on: { next: "b" } }, b: {} } } } }`;
    expect(await differences(write(flat), grouped)).toEqual(['new "stop" in open.b goes to x']);
    expect(await differences(write(grouped), flat)).toEqual(['lost "stop" in b is now ignored; it went to x']);
  });

  it("is listed with any name, also in a file with CRLF", () => {
    const names = ["on", "a; to b", "(root)", "%41%", "line\n\u2028break", "größe 🙂", "long".repeat(40)];
    const file = write(configOf({ p: names.map((name) => `${JSON.stringify(name)}: "#x"`).join() }));
    const listed = handlersIn(file.replaceAll("\n", "\r\n"))?.handlers.filter(({ source }) => source === "top.main.p");
    expect(listed?.map(({ trigger }) => trigger)).toEqual(names);
  });

  it.each([false, true])("in any way is named for each state that it changes (parallel: %s)", async (isParallel) => {
    const placement = fc.dictionary(fc.constantFrom("main", "p", "q", "a", "b", "c", "d"), fc.constantFrom("x", "y"));
    const ownerOf = (targets: Placed, leaf: string): string =>
      [...leaf.split(".").toReversed(), "main"].find((key) => key in targets) ?? "";
    const placed = (targets: Placed): Placed =>
      Object.fromEntries(Object.entries(targets).map(([key, target]) => [key, `stop: "#${target}"`]));
    const law = fc.asyncProperty(placement, placement, async (old, now) => {
      const expected = leaves.flatMap((leaf) => {
        const was = old[ownerOf(old, leaf)];
        const is = now[ownerOf(now, leaf)];
        if (was === is) return [];
        if (was === undefined) return `new ${leaf} goes to ${is}`;
        return `${is === undefined ? `lost ${leaf} is now ignored` : `changed ${leaf} goes to ${is}`}; it went to ${was}`;
      });
      const found = (await after(placed(old), placed(now), isParallel)).flatMap((line) => {
        const [, kind, states = "", rest] = /^(\w+) "stop" in (.*?) ((?:goes|is) .*)/.exec(line) ?? [];
        // A parent stands for the states that take its handler.
        const named = states
          .split(", ")
          .flatMap((state) => leaves.filter((leaf) => leaf === state || ownerOf(now, leaf) === state));
        return rest === undefined ? line : named.map((leaf) => `${kind} ${leaf} ${rest}`);
      });
      expect(found.toSorted()).toEqual(expected.toSorted());
    });
    await fc.assert(law, { numRuns: sized(12, 150), endOnFailure: true });
  });
});
