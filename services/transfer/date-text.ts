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
const zone = String.raw`${zoneName}(?: ?${offset}(?: [a-z]{3,5})?)?(?: \((?<comment>[^()]*)\))?`;
const thenTime = String.raw`(?:(?:T|,? )${time}${zone}|Z| GMT| UTC?)?`;
const yearDigits = String.raw`(?<year>\d{4}|\d\d)`;
const dayDigits = String.raw`(?<day>\d\d?)`;
const gap = "[-/., ]{1,3}";
/** A day of up to 12 could be the month, unless both are the same. */
const monthFirst = String.raw`0?(?<month>[1-9]|1[0-2])${gap}(?<day>1[3-9]|[23]\d|0?\k<month>(?=${gap}\d{4}))`;
/** The orders of ISO 8601, of RFC 2822, of `Date.prototype.toString`, and of the United States. */
const days = [
  String.raw`(?<year>\d{4}|[+-]\d{6})(?:[-/](?<month>\d\d?))?`,
  String.raw`(?<year>\d{4}|[+-]\d{6})${gap}(?<month>\d\d?|[a-z]{3,9})${gap}${dayDigits}\.?`,
  String.raw`(?<year>\d{4})${gap}${monthName}`,
  `${dayDigits}(?:${gap})?${monthName}(?:${gap})?${yearDigits}`,
  `${monthName}(?:${gap})?${dayDigits}${gap}${yearDigits}`,
  String.raw`${monthName}${gap}(?<year>\d{4})`,
  `${monthFirst}${gap}${yearDigits}`,
];
/** The time follows the day, precedes it, or stands before the year as in C's `asctime`. */
const formats = [
  ...days.map((day) => `${weekday}${day}${thenTime}`),
  ...days.slice(1).map((day) => `${time}${zone},? ${weekday}${day}`),
  String.raw`${weekday}${monthName} ${dayDigits} ${time}${zone} (?<year>\d{4})`,
  String.raw`${weekday}${dayDigits} ${monthName} ${time}${zone} (?<year>\d{4})`,
  String.raw`${weekday}${monthName} ${dayDigits} ${time} (?<year>\d{4})${zone}`,
].map((format) => new RegExp(`^${format}$`, "i"));

type Parts = Readonly<Record<string, string | undefined>>;

export const cutDateWarning =
  'a "$date" has lost its digits below a millisecond, which a date cannot hold: store a string to keep them';

/**
 * Returns undefined unless the text names a date. Without a zone it means UTC.
 * @param warn is called if digits below a millisecond are cut, or if only a comment could name the zone. Neither is an
 * error, because releases have accepted both.
 */
export function dateOf(given: string, warn: (text: string) => void): Date | undefined {
  const text = given.trim().replaceAll(/\s+/g, " ");
  const parts: Parts | undefined = formats.find((format) => format.test(text))?.exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { year = "", month = "1", day = "1", minute = "00", second = "00", fraction = "" } = parts;
  const monthNumber = Number(month) || months.findIndex((name) => name.startsWith(month.toLowerCase())) + 1;
  const isoDay = `${withCentury(year)}-${twoDigits(monthNumber)}-${twoDigits(Number(day))}`;
  if (new Date(`${isoDay}T00:00:00Z`).getUTCDate() !== Number(day)) return undefined;
  const isoTime = `${twoDigits(hourIn(parts))}:${minute}:${second}.${fraction.slice(0, 3).padEnd(3, "0")}`;
  const date = new Date(`${isoDay}T${isoTime}${offsetIn(parts)}`);
  if (Number.isNaN(date.getTime())) return undefined;
  if (/[1-9]/.test(fraction.slice(3))) warn(cutDateWarning);
  if (parts["comment"] !== undefined && !(parts["zoneHour"] ?? parts["zoneName"]) && !/GMT|\bUTC?\b/i.test(text))
    warn(
      'a "$date" was read as UTC, because text in parentheses is a comment: give its zone as an offset, such as +01:00',
    );
  return date;
}

/** RFC 2822 and `Date.parse` agree that a year of two digits lies between 1950 and 2049. */
function withCentury(year: string): string {
  return year.length === 2 ? `${Number(year) < 50 ? "20" : "19"}${year}` : year;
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
