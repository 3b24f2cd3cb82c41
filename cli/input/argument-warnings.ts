/** Finds arguments that are valid, but probably do not mean what their author intends. A warning quotes none of them. */
export function argumentWarnings(args: readonly string[]): string[] {
  const warnings: string[] = [];
  // Node.js has decoded the arguments already, so this character is the only trace of other bytes.
  if (args.some((argument) => argument.includes("\ufffd")))
    warnings.push("an argument contains U+FFFD, which takes the place of bytes that are not valid UTF-8");
  const isMonthLike = (argument: string, at: number): boolean =>
    /^--ttl=[\d.]+ ?M$/.test(argument === "--ttl" ? `--ttl=${args[at + 1]}` : argument);
  if (args.some(isMonthLike)) warnings.push("the unit M of --ttl means minutes: write 30d for a month");
  return warnings;
}
