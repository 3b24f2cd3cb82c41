/** Machines of applications for the inspector's pictures and tests: a parallel one with children, a long one and a large one. */
import { assign, createMachine } from "xstate";

const download = createMachine({
  id: "download",
  initial: "running",
  states: { running: { on: { finish: "finished" } }, finished: { type: "final" } },
});

const remote = createMachine({
  id: "remote",
  initial: "searching",
  states: { searching: { on: { pair: "paired" } }, paired: { on: { lose: "searching" } } },
});

export const player = createMachine({
  id: "player",
  type: "parallel",
  context: { title: "Blue in Green", level: 5 },
  invoke: { id: "remote", src: remote },
  states: {
    track: {
      initial: "stopped",
      states: {
        stopped: {
          on: { play: { target: "loading", actions: assign(({ spawn }) => (spawn(download, { id: "cover" }), {})) } },
        },
        loading: { on: { loaded: "active", fail: "stopped" } },
        active: {
          initial: "playing",
          on: { stop: "stopped" },
          states: { playing: { on: { pause: "paused" } }, paused: { on: { play: "playing" } } },
        },
      },
    },
    sound: {
      type: "parallel",
      states: {
        volume: {
          initial: "audible",
          states: {
            audible: {
              on: {
                mute: "muted",
                setLevel: {
                  guard: ({ event }) => event["level"] <= 10,
                  actions: assign({ level: ({ event }) => event["level"] }),
                },
              },
            },
            muted: { on: { unmute: "audible" } },
          },
        },
        output: {
          initial: "speaker",
          states: { speaker: { on: { plug: "headphones" } }, headphones: { on: { unplug: "speaker" } } },
        },
      },
    },
  },
});

/** `name1` to `nameN`. */
function numbered(name: string, count: number, state: (n: number) => object) {
  const states = Array.from({ length: count }, (_, at) => [`${name}${at + 1}`, state(at + 1)] as const);
  return { initial: `${name}1`, states: Object.fromEntries(states) };
}

export const wizard = createMachine({
  id: "wizard",
  ...numbered("page", 100, (n) => ({
    on: { ...(n < 100 && { next: `page${n + 1}` }), ...(n > 1 && { back: `page${n - 1}` }) },
  })),
});

/** 1,000 states: 40 stages, each with 24 steps that branch and loop. */
export const factory = createMachine({
  id: "factory",
  ...numbered("stage", 40, (stage) => ({
    on: stage < 40 ? { advance: `stage${stage + 1}` } : {},
    ...numbered("step", 24, (n) => ({
      on:
        n <= 12
          ? { pass: `step${2 * n}`, ...(n < 12 && { fail: `step${2 * n + 1}` }) }
          : n === 24
            ? { retry: "step1" }
            : {},
    })),
  })),
});
