/** Writes a command's standard output, and detects whether all of it was written. */
import { isRegularFile } from "#common/input/regular-files";
import fs, { writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import process from "node:process";

export class StandardOutput {
  readonly #onFailure: (error: NodeJS.ErrnoException) => void;
  /**
   * Node.js ignores a short write to a file, which is what a disk gives as it fills up. So files are written directly.
   */
  readonly #isFile = isRegularFile(1);
  #failure: NodeJS.ErrnoException | undefined;
  #isWriting = false;
  #written: Promise<void> = Promise.resolve();

  /** @param onFailure is called once. Later output is dropped. */
  constructor(onFailure: (error: NodeJS.ErrnoException) => void) {
    this.#onFailure = onFailure;
    process.stdout.on("error", (error: Error) => this.#fail(error));
  }

  /** Drops what other code writes to standard output, such as the logger of a user's file. */
  reserve(): void {
    const drop = (owner: object, name: string, hasDescriptor: boolean): void => {
      const apply = (real: () => unknown, self: unknown, args: unknown[]): unknown => {
        if (this.#isWriting || (hasDescriptor && args[0] !== 1)) return Reflect.apply(real, self, args);
        const length = Buffer.byteLength(args[hasDescriptor ? 1 : 0] as string);
        const callback = args.at(-1);
        if (typeof callback === "function") process.nextTick(callback, null, length);
        return hasDescriptor ? length : true;
      };
      Reflect.set(owner, name, new Proxy(Reflect.get(owner, name) as () => unknown, { apply }));
    };
    drop(process.stdout, "write", false);
    for (const name of ["write", "writeSync", "writeFileSync"]) drop(fs, name, true);
    syncBuiltinESMExports();
  }

  write(text: string | Uint8Array): void {
    this.#isWriting = true;
    try {
      this.#write(text);
    } finally {
      this.#isWriting = false;
    }
  }

  #write(text: string | Uint8Array): void {
    if (this.#failure !== undefined) return;
    if (this.#isFile) {
      try {
        writeFileSync(1, text);
      } catch (error) {
        this.#fail(error as Error);
      }
      return;
    }
    this.#written = new Promise((resolve) => {
      process.stdout.write(text, (error) => {
        if (error) this.#fail(error);
        resolve();
      });
    });
  }

  /** Waits until a slow reader has taken everything. @returns the first failure, if there was one. */
  async flush(): Promise<NodeJS.ErrnoException | undefined> {
    await this.#written;
    return this.#failure;
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#onFailure(error);
  }
}
