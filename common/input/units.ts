/** Reads durations and sizes as people write them: `30s`, `1h30m`, `2MB`. */

type Units = Readonly<Record<string, number>>;

const named = (names: string, factor: number): Units =>
  Object.fromEntries(names.split(" ").map((name) => [name, factor]));

const timeUnits: Units = {
  ...named("ms msec millisecond milliseconds", 1),
  ...named("s sec secs second seconds", 1000),
  ...named("m min mins minute minutes", 60_000),
  ...named("h hr hrs hour hours", 3_600_000),
  ...named("d day days", 86_400_000),
  ...named("w week weeks", 604_800_000),
};

const sizeUnits: Units = {
  ...named("b byte bytes", 1),
  ...named("k kb", 1e3),
  ...named("m mb", 1e6),
  ...named("g gb", 1e9),
  ...named("ki kib", 2 ** 10),
  ...named("mi mib", 2 ** 20),
  ...named("gi gib", 2 ** 30),
};

/**
 * Returns the milliseconds of a duration with units. The result is undefined for any other text, including a bare
 * number.
 */
export function durationMsOf(text: string): number | undefined {
  return quantityOf(text, timeUnits);
}

/** Like `durationMsOf`, for a time that may well be months. So `1M` is undefined, and `1H30M` is not. */
export function lifetimeMsOf(text: string): number | undefined {
  return /^\s*[\d.]+ ?M(?![A-Za-z])/.test(text) ? undefined : durationMsOf(text);
}

/**
 * Returns the bytes of a size with a unit. `MB` is 10^6 bytes and `MiB` is 2^20. The result is undefined for any other
 * text.
 */
export function sizeBytesOf(text: string): number | undefined {
  return quantityOf(text, sizeUnits);
}

function quantityOf(text: string, units: Units): number | undefined {
  const rest = text.trim().toLowerCase();
  if (rest === "" || rest.length > 64) return undefined;
  let total = 0;
  let length = 0;
  for (const [part, number, unit = ""] of rest.matchAll(/(\d+(?:\.\d+)?|\.\d+) ?([a-z]+) ?/gy)) {
    if (!Object.hasOwn(units, unit)) return undefined;
    total += Number(number) * (units[unit] as number);
    length += part.length;
  }
  // In floating point, 1.1 times 1000 is slightly more than 1100.
  return length === rest.length ? Number(total.toPrecision(15)) : undefined;
}
