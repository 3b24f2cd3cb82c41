/** Removes the lines of progress from the stderr of `coverage`, because only a slow machine prints them. */
export const withoutProgress = (stderr: string): string =>
  stderr.replaceAll(/^[\w.-]+: (searching for \w+|exploring): .* steps\n/gm, "");
