/** A date is read as the instant that its text names, or refused (docs/reference/FORMATS.md). */
import fc from "fast-check";
import { expect, it } from "vitest";
import { dateOf } from "#services/transfer/date-text";

const read = (text: string): Date | undefined => dateOf(text, expect.fail);
const dates = fc.date({ min: new Date("1000-01-01"), max: new Date("9999-01-01"), noInvalidDate: true });
const wholeSeconds = dates.map((date) => new Date(Math.floor(date.getTime() / 1000) * 1000));

it("reads back what JavaScript prints", () => {
  fc.assert(
    fc.property(fc.date({ noInvalidDate: true }), (date) => void expect(read(date.toISOString())).toEqual(date)),
  );
  fc.assert(fc.property(wholeSeconds, (date) => void expect(read(date.toUTCString())).toEqual(date)));
});

it.each(["UT", "GMT (UTC)", "UTC (GMT)"])("reads the zone %s", (zone) => {
  const law = (date: Date) => void expect(read(date.toUTCString().replace("GMT", zone))).toEqual(date);
  fc.assert(fc.property(wholeSeconds, law));
});

it("reads numbers before the year only if one order alone gives a day", () => {
  fc.assert(
    fc.property(dates, fc.constantFrom("/", ".", "-"), fc.boolean(), (date, gap, isDayFirst) => {
      const [day, month] = [date.getUTCDate(), date.getUTCMonth() + 1];
      const text = [...(isDayFirst ? [day, month] : [month, day]), date.getUTCFullYear()].join(gap);
      expect(read(text)).toEqual(day > 12 || day === month ? new Date(date.toISOString().slice(0, 10)) : undefined);
    }),
  );
});

it("refuses a zone that only an abbreviation names, and a year of two digits", () => {
  const zones = fc
    .stringMatching(/^[A-Z]{2,4}$/)
    .filter((zone) => !["UT", "UTC", "GMT", "AM", "PM", "AMZ", "PMZ"].includes(zone));
  fc.assert(
    fc.property(wholeSeconds, zones, (date, zone) => {
      const text = date.toUTCString();
      for (const guess of [
        text.replace("GMT", zone),
        text.replace("GMT", `(${zone})`),
        text.replace(/\d\d(\d\d)/, "$1"),
      ])
        expect([guess, read(guess)]).toEqual([guess, undefined]);
    }),
  );
});
