/** The reading of a NATS socket. Source: docs/internals/decisions/0030-nats-connections.md. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { Inbound, maxChunkBytes, maxLineBytes } from "#transport/nats/inbound";

/** Feeds the bytes as a socket does, in reads of the given sizes, which repeat. */
function feed(bytes: Buffer, sizes: readonly number[], onLongLine = (): void => undefined): Buffer[] {
  const inbound = new Inbound(onLongLine);
  for (let at = 0, read = 0; at < bytes.length; read += 1) {
    const size = sizes[read % sizes.length] ?? 1;
    // An odd size stands for a `data` event, as over TLS.
    if (size % 2 === 1) {
      inbound.push(bytes.subarray(at, (at += size)));
      continue;
    }
    const buffer = (inbound.onread.buffer as () => Uint8Array)();
    const count = bytes.copy(buffer, 0, at, at + Math.min(buffer.length, size));
    at += count;
    inbound.onread.callback(count, buffer);
  }
  return inbound.take() as Buffer[];
}

function message(head: string, size: number): Buffer {
  // The payload looks like protocol lines.
  return Buffer.concat([Buffer.from(`${head}${size}\r\n`), Buffer.alloc(size, "\r\nMSG a 1 99"), Buffer.from("\r\n")]);
}

const operation = fc.oneof(
  fc.constantFrom("PING\r\n", "+OK\r\n", 'INFO {"port":42}\r\n', "-ERR 'limit 7'\r\n").map((line) => Buffer.from(line)),
  fc
    .tuple(fc.constantFrom("MSG a 1 ", "MSG a.1 1 b.2 ", "HMSG a 1 0 ", "msg\ta\t1\t"), fc.nat(200), fc.nat(9))
    .map(([head, size, dice]) => message(head, dice === 0 ? 65_400 + size : size)),
);

test("however the reads fall, all bytes arrive in order, and no chunk ends inside an operation", () => {
  const sizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 300 }), fc.constantFrom(70_000, 70_001)), { minLength: 1 });
  fc.assert(
    fc.property(fc.array(operation), sizes, (operations, reads) => {
      const chunks = feed(Buffer.concat(operations), reads);
      const endsOf = (parts: readonly Buffer[]): number[] => {
        let end = 0;
        return parts.map(({ length }) => (end += length));
      };
      expect(Buffer.concat(chunks).equals(Buffer.concat(operations))).toBe(true);
      expect(endsOf(operations)).toEqual(expect.arrayContaining(endsOf(chunks)));
    }),
    { seed: 1, numRuns: 200 },
  );
});

test("a message beyond the largest chunk arrives in pieces", () => {
  const large = message("MSG a 1 ", maxChunkBytes + 5);
  const bytes = Buffer.concat([large, Buffer.from("PING\r\n")]);
  const chunks = feed(bytes, [1_000_000]);
  expect(chunks.map(({ length }) => length)).toEqual([maxChunkBytes, large.length - maxChunkBytes, 6]);
  expect(Buffer.concat(chunks).equals(bytes)).toBe(true);
});

test("a line without an end is reported", () => {
  let reports = 0;
  expect(feed(Buffer.alloc(maxLineBytes + 1, "x"), [65_536], () => (reports += 1))).toEqual([]);
  expect(reports).toBe(1);
});
