/** A transition that consumes its event and does nothing, so that no ancestor state handles the event. */
export const ignore = {
  actions: [],
  description: "It ignores an event that is outdated or does not apply here.",
} as const;
