/**
 * Reads the text of a date alike on every machine. `Date.parse` alone uses the local zone, takes 30 February for a day in
 * March, and finds a date in "order 7".
 */
const months = "january february march april may june july august september october november december".split(" ");

const weekday = String.raw`(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6},? )?`;
const time = String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:\.(?<fraction>\d+))?)?`;
const offset = String.raw`(?<zoneHour>[+-]\d\d)(?::?(?<zoneMinute>\d\d))?`;
/** Go and JavaScript print the name of the zone after its offset. */
const zone = String.raw`(?: ?(?:Z|GMT|UTC?))?(?: ?${offset}(?: [a-z]{3,5}| \([^()]*\))?)?`;
/** The orders of ISO 8601, of RFC 2822, and of `Date.prototype.toString`. */
const formats = [
  String.raw`(?<year>\d{4}|[+-]\d{6})(?:[-/](?<month>\d\d?)(?:[-/](?<day>\d\d?))?)?`,
  String.raw`${weekday}(?<day>\d\d?) (?<month>[a-z]{3,9}) (?<year>\d{4})`,
  String.raw`${weekday}(?<month>[a-z]{3,9}) (?<day>\d\d?),? (?<year>\d{4})`,
].map((date) => new RegExp(`^${date}(?:[T ]${time}${zone}|Z)?$`, "i"));

/** Returns undefined unless the text names a date. Without a zone it means UTC. Digits below a millisecond are cut. */
export function dateOf(text: string): Date | undefined {
  const parts = formats.find((format) => format.test(text))?.exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { year = "", month = "1", day = "1", hour = "0", minute = "00", second = "00", fraction = "" } = parts;
  const { zoneHour = "+00", zoneMinute = "00" } = parts;
  const monthNumber = Number(month) || months.findIndex((name) => name.startsWith(month.toLowerCase())) + 1;
  const isoDay = `${year}-${String(monthNumber).padStart(2, "0")}-${day.padStart(2, "0")}`;
  if (new Date(`${isoDay}T00:00:00Z`).getUTCDate() !== Number(day)) return undefined;
  const isoTime = `${hour.padStart(2, "0")}:${minute}:${second}.${fraction.slice(0, 3).padEnd(3, "0")}`;
  const date = new Date(`${isoDay}T${isoTime}${zoneHour}:${zoneMinute}`);
  return Number.isNaN(date.getTime()) ? undefined : date;
}
