/** Reports when one of a set of source files is saved. */
import { existsSync, type FSWatcher, watch } from "node:fs";
import { basename, dirname, join, sep } from "node:path";

/** One save causes several events of the file system. */
const debounceMs = 40;

export class SourceWatcher {
  readonly #onChange: () => void;
  readonly #files = new Set<string>();
  readonly #directories = new Map<string, FSWatcher>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** While the load fails, any new source file may be the import that it lacks. */
  isAnySourceRelevant = false;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /**
   * Watches the directories, because many editors save by renaming a new file over the old one.
   * @returns the errors, as text.
   */
  add(files: readonly string[]): string[] {
    for (const file of files) this.#files.add(file);
    return [...new Set([...this.#files].map(dirname))].flatMap((directory) => this.#watch(directory));
  }

  close(): void {
    clearTimeout(this.#timer);
    for (const watcher of this.#directories.values()) watcher.close();
    this.#directories.clear();
  }

  /** While a directory is missing, its nearest ancestor tells when it is back. */
  #watch(directory: string): string[] {
    if (this.#directories.has(directory)) return [];
    if (!existsSync(directory) && dirname(directory) !== directory) return this.#watch(dirname(directory));
    try {
      const watcher = watch(directory, (_, name) => this.#changed(directory, name ?? ""));
      this.#directories.set(
        directory,
        watcher.on("error", () => this.#report()),
      );
      return [];
    } catch (error) {
      return [`Changes in ${directory} are not noticed: ${(error as Error).message}`];
    }
  }

  #changed(directory: string, name: string): void {
    const path = join(directory, name);
    const isSource = this.#files.has(path) || (this.isAnySourceRelevant && /\.([cm]?[jt]sx?|json)$/.test(path));
    // A directory reports its own removal under its own name.
    const isFolder = name === basename(directory) || [...this.#files].some((file) => file.startsWith(path + sep));
    if (isSource || isFolder) this.#report();
  }

  #report(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      // The watcher of a removed directory stays silent, even if another one has taken its name.
      this.close();
      this.add([]);
      this.#onChange();
    }, debounceMs);
  }
}
