/** Finds the source files of machines in a folder. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

const skippedFolder = /^(\..*|node_modules|dist|build|out|__tests__|__mocks__)$/;
export const sourceFile = /(?<!\.(test|spec|stories|config|d))\.([cm]?[jt]s|[jt]sx)$/;

export function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/** Lists the source files below a folder that create a machine or a model. Other files are never loaded. */
export function machineFiles(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return skippedFolder.test(entry.name) ? [] : machineFiles(path);
      const isSource = entry.isFile() && sourceFile.test(entry.name);
      return isSource && /\b(createMachine|defineModel)\s*[(<]/.test(readFileSync(path, "utf8")) ? [path] : [];
    });
}
