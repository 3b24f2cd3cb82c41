import { expect, it } from "vitest";
import { MemoryFile } from "#services/storage/disk/memory-disk";
import { writeParts } from "#services/storage/disk/write-parts";

const kib = 1024;

it.each([
  { sizes: [100], writes: 1 },
  { sizes: [100, 2 * kib, 0, 32 * kib], writes: 1 },
  { sizes: [100, 32 * kib + 1, 4 * kib, 4 * kib, 64 * kib], writes: 4 },
  { sizes: [1, ...Array.from({ length: 16 }, () => 32 * kib)], writes: 3 },
])("writes parts of $sizes bytes in $writes calls", ({ sizes, writes }) => {
  const parts = sizes.map((size, at) => Buffer.alloc(size, at + 1));
  const file = new MemoryFile();
  let calls = 0;
  const writeSync = (bytes: Uint8Array, position: number): void => {
    calls += 1;
    file.write(bytes, position);
  };
  const expected = Buffer.concat([Buffer.alloc(7), ...parts]);
  expect([writeParts({ writeSync }, parts, 7), calls]).toEqual([expected.length, writes]);
  expect(expected.equals(file.content)).toBe(true);
});
