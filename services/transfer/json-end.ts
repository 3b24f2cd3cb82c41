/** Finds the end of a JSON value by its brackets and quotes, without checking what lies between them. */

/**
 * Returns a function that takes the consecutive chunks of a value, and gives the offset of the value's end in the
 * chunk, or -1.
 */
export function endFinder(): (chunk: string) => number {
  let depth = 0;
  let isInString = false;
  let isEscaped = false;
  return (chunk) => {
    for (let offset = 0; offset < chunk.length; offset += 1) {
      const character = chunk.charAt(offset);
      if (isInString) {
        // A string cannot span lines. Stopping here keeps a missing quote from swallowing the following entries.
        if (character === "\n") return offset;
        isInString = isEscaped || character !== '"';
        isEscaped = !isEscaped && character === "\\";
        if (!isInString && depth === 0) return offset + 1;
      } else if (character === '"') isInString = true;
      else if (character === "{" || character === "[") depth += 1;
      else if (depth === 0 && /[\s,\]}]/.test(character)) return offset;
      else if (character === "}" || character === "]") {
        depth -= 1;
        if (depth === 0) return offset + 1;
      }
    }
    return -1;
  };
}
