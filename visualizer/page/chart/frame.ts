import { signal } from "@preact/signals";

/** The size of the area in which the chart is shown, in pixels. It is zero until that area has been measured. */
export const frame = signal({ width: 0, height: 0 });
