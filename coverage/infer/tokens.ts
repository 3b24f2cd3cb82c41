/**
 * A tolerant tokenizer for JavaScript and TypeScript. It nests tokens by their brackets and builds no syntax tree, so it accepts type
 * annotations and syntax that it does not know.
 */

export interface Token {
  readonly kind: "word" | "literal" | "operator" | "group";
  /** The token's source text. For a group, it is the opening bracket. */
  readonly text: string;
  /** The token's range in the source, including the closing bracket of a group. */
  readonly start: number;
  readonly end: number;
  readonly inner: readonly Token[];
}

const blank = /(?:\s+|\/\/.*|\/\*[^]*?\*\/)*/y;
const word = /[\p{ID_Start}_$#][\p{ID_Continue}$]*/uy;
const constant = /"(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*'|\.?\d(?:[eE][+-]|[\w.])*/y;
const regularExpression = /\/(?:[^/\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])+\/\w*/y;
const operator = /\.\.\.|=>|\?\.(?!\d)|\+\+|--|[=!]==|(?:&&|\|\||\?\?|\*\*|<<|>>>?|[-+*/%&|^<>=!])=?|[^]/y;
const templateText = /(?:[^`\\$]|\\[^]|\$(?!\{))*/y;
/** Matches the keywords that an expression follows. */
const prefixKeyword = /^(return|typeof|case|in|of|instanceof|new|void|delete|throw|else|do|await|yield)$/;

/** Whether an expression can end with this token. */
export function endsExpression(token: Token | undefined): boolean {
  return token !== undefined && token.kind !== "operator" && !(token.kind === "word" && prefixKeyword.test(token.text));
}

export function tokenize(source: string): Token[] {
  let at = 0;
  const take = (pattern: RegExp): boolean => {
    pattern.lastIndex = at;
    if (!pattern.test(source)) return false;
    at = pattern.lastIndex;
    return true;
  };
  const skipTemplate = (): boolean => {
    if (source[at] !== "`") return false;
    for (at += 1; take(templateText) && source[at] === "$"; readGroup()) at += 2;
    at += 1;
    return true;
  };
  const readGroup = (): Token[] => {
    const tokens: Token[] = [];
    while (take(blank) && at < source.length && !")]}".includes(source.charAt(at))) {
      const start = at;
      const previous = tokens.at(-1);
      if ("([{".includes(source.charAt(at))) {
        at += 1;
        const inner = readGroup();
        tokens.push({ kind: "group", text: source.charAt(start), start, end: at, inner });
        continue;
      }
      const isLiteral = take(constant) || skipTemplate() || (!endsExpression(previous) && take(regularExpression));
      const isWord = !isLiteral && take(word);
      if (!isLiteral && !isWord) take(operator);
      // A property name after a dot counts as a literal, so that `event.default` is not taken for a keyword.
      const isProperty = isWord && (previous?.text === "." || previous?.text === "?.");
      const kind = isLiteral || isProperty ? "literal" : isWord ? "word" : "operator";
      tokens.push({ kind, text: source.slice(start, at), start, end: at, inner: [] });
    }
    at += 1;
    return tokens;
  };
  const all: Token[] = [];
  // An unmatched closing bracket ends a group early, and tokenizing continues after it.
  while (at < source.length) all.push(...readGroup());
  return all;
}
