/** A parallel machine with an invoked and a spawned child. */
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
