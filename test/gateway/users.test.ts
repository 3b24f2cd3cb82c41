/** The gateway bounds the requests of all users together. */
import { expect, it } from "vitest";
import { callBytes, maxTotalBytes, maxUserBytes } from "#gateway/limits";
import { Users } from "#gateway/users";
import { ManualClock } from "#test/support/manual-clock";

it("refuses a call while other users have taken all bytes, and takes it afterwards", async () => {
  const users = new Users(async () => ({}) as never, new ManualClock());
  const call = (name: string, bytes: number) => users.run(name, bytes, async () => "done");
  const large = Array.from({ length: maxTotalBytes / maxUserBytes }, (_, n) =>
    call(`user${n}`, maxUserBytes - callBytes),
  );
  await expect(call("late", 0)).rejects.toThrow(`at most ${maxTotalBytes} bytes`);
  await Promise.all(large);
  expect(await call("late", 0)).toBe("done");
});
