/**
 * Reads the text of a date alike on every machine. `Date.parse` alone uses the local zone, takes 30 February for a day in
 * March, and finds a date in "order 7".
 */
const months = "january february march april may june july august september october november december".split(" ");
/** The zones that RFC 2822 names, with their offsets in hours. Other abbreviations are ambiguous. */
const namedZones = new Map(Object.entries({ edt: -4, est: -5, cdt: -5, cst: -6, mdt: -6, mst: -7, pdt: -7, pst: -8 }));

const weekday = String.raw`(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6},? )?`;
const monthName = String.raw`(?<month>[a-z]{3,9})\.?`;
const time = String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?(?: (?<half>[ap])m)?`;
const offset = String.raw`(?<zoneHour>[+-]\d\d?)(?::?(?<zoneMinute>\d\d))?`;
const zoneName = String.raw`(?: ?(?:GMT|UTC?|(?<zoneName>Z|${[...namedZones.keys()].join("|")})(?! ?[+-])))?`;
/** Go and JavaScript print the name of the zone after its offset. */
const zone = String.raw`${zoneName}(?: ?${offset}(?: [a-z]{3,5})?)?(?: \([^()]*\))?`;
const thenTime = String.raw`(?:(?:T|,? )${time}${zone}|Z| GMT| UTC?)?`;
/** The orders of ISO 8601, of RFC 2822, of `Date.prototype.toString`, and of C's `asctime`. */
const formats = [
  String.raw`(?<year>\d{4}|[+-]\d{6})(?:[-/](?<month>\d\d?)(?:[-/](?<day>\d\d?))?)?${thenTime}`,
  String.raw`${weekday}(?<day>\d\d?)[ -]${monthName},?[ -](?<year>\d{4})${thenTime}`,
  String.raw`${weekday}${monthName} (?<day>\d\d?),? (?<year>\d{4})${thenTime}`,
  String.raw`${weekday}${monthName} (?<day>\d\d?) ${time}${zone} (?<year>\d{4})`,
].map((format) => new RegExp(`^${format}$`, "i"));

type Parts = Readonly<Record<string, string | undefined>>;

export const cutDateWarning =
  'a "$date" has lost its digits below a millisecond, which a date cannot hold: store a string to keep them';

/**
 * Returns undefined unless the text names a date. Without a zone it means UTC.
 * @param warn is called if digits below a millisecond are cut. They are no error, because releases have accepted them.
 */
export function dateOf(given: string, warn: (text: string) => void): Date | undefined {
  const text = given.trim().replaceAll(/\s+/g, " ");
  const parts: Parts | undefined = formats.find((format) => format.test(text))?.exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { year = "", month = "1", day = "1", minute = "00", second = "00", fraction = "" } = parts;
  const monthNumber = Number(month) || months.findIndex((name) => name.startsWith(month.toLowerCase())) + 1;
  const isoDay = `${year}-${twoDigits(monthNumber)}-${twoDigits(Number(day))}`;
  if (new Date(`${isoDay}T00:00:00Z`).getUTCDate() !== Number(day)) return undefined;
  const isoTime = `${twoDigits(hourIn(parts))}:${minute}:${second}.${fraction.slice(0, 3).padEnd(3, "0")}`;
  const date = new Date(`${isoDay}T${isoTime}${offsetIn(parts)}`);
  if (Number.isNaN(date.getTime())) return undefined;
  if (/[1-9]/.test(fraction.slice(3))) warn(cutDateWarning);
  return date;
}

/** Returns the hour from 0 to 24, or NaN for one such as "13 PM". */
function hourIn({ hour = "0", half }: Parts): number {
  if (half === undefined) return Number(hour);
  return Number(hour) > 12 ? Number.NaN : (Number(hour) % 12) + (half.toLowerCase() === "p" ? 12 : 0);
}

function offsetIn(parts: Parts): string {
  const { zoneName: name = "", zoneMinute = "00" } = parts;
  const hours = parts["zoneHour"] ?? String(namedZones.get(name.toLowerCase()) ?? 0);
  return `${hours.startsWith("-") ? "-" : "+"}${twoDigits(Math.abs(Number(hours)))}:${zoneMinute}`;
}

function twoDigits(value: number): string {
  return String(value).padStart(2, "0");
}
