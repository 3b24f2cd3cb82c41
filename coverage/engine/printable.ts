/** Makes the names of a user's chart safe to print. */
import { withoutCommands } from "#common/ci-commands";
import { controlCharacters, unicodeEscape } from "#common/control-characters";

/**
 * Escapes control characters, so that a name cannot move the terminal's cursor, forge a line or command a CI runner.
 */
export function printable(text: string): string {
  return withoutCommands(text.replace(controlCharacters, unicodeEscape));
}
