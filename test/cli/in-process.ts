/** Runs command lines in this process, against a cluster of `quorate/testing`, with files in a temporary directory. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { afterAll } from "vitest";
import type { Terminal } from "#cli/terminal/output";
import { runCli } from "#cli/program";
import { useTestCluster } from "#test/support/test-cluster";

export interface Surroundings extends Partial<Terminal> {
  /** The standard input of `quorate shell`. */
  readonly script?: string | Buffer;
}

const refuse = () => Promise.reject(new Error("this test starts no node"));

export function useCommandLine(...ensembles: string[]) {
  const cluster = useTestCluster(...ensembles);
  const directory = mkdtempSync(join(tmpdir(), "quorate-cli-"));
  afterAll(() => rmSync(directory, { recursive: true }));
  const path = (name: string) => join(directory, name);

  async function run(args: readonly string[], { script = "", ...terminal }: Surroundings = {}) {
    let [out, err] = ["", ""];
    // The URL only satisfies the search for a cluster: `connect` ignores it.
    const env = { NATS_URL: "nats://127.0.0.1:1", ...terminal.env };
    const code = await runCli(
      args,
      "0",
      { out: (text) => void (out += text), err: (text) => void (err += text), ...terminal, env },
      {
        ...{ connect: () => cluster().connect(), startNode: refuse, up: refuse },
        input: { stream: Readable.from([script]), isTerminal: false, echo: new PassThrough() },
      },
    );
    return { code, out, err };
  }

  return {
    cluster,
    path,
    run,
    /** Splits the first argument at its spaces, and appends the others. */
    quorate: (words: string, ...more: string[]) => run([...words.split(" "), ...more]),
    save: (name: string, content: string | Uint8Array) => (writeFileSync(path(name), content), path(name)),
  };
}

/** The ways in which editors and Windows save one text. */
export function savedForms(text: string): [string, Buffer][] {
  return [
    ["as it is", Buffer.from(text)],
    ["with a BOM", Buffer.from(`\ufeff${text}`)],
    ["with CRLF", Buffer.from(text.replaceAll("\n", "\r\n"))],
    ["with CR", Buffer.from(text.replaceAll("\n", "\r"))],
    ["without the last newline", Buffer.from(text.trimEnd())],
    ["with empty lines around it", Buffer.from(`\n${text}\n\n`)],
    ["in UTF-16LE", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["in UTF-16BE", Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
  ];
}
