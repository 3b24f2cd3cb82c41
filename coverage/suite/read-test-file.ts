/** Parses a generated test file, so that regenerating the file can reuse its tests. */
import type { KeptTest } from "../engine/inputs.ts";
import { nameOf, namesAlong, nodesIn, parseFile, type Syntax } from "../engine/syntax.ts";
import { times } from "../run/test-model.ts";
import type { Source } from "./imports.ts";

type Call = Extract<Syntax, { type: "CallExpression" }>;

/** Lists the calls in a node in the order in which they run. */
export function callsIn(root: Syntax | null | undefined): Call[] {
  return nodesIn(root)
    .filter((node) => node.type === "CallExpression")
    .sort((a, b) => a.end - b.end);
}

export const testsIn = (file: Syntax | null): Call[] =>
  callsIn(file).filter(({ callee }) => /^(it|test)$/.test(namesAlong(callee)[0] ?? ""));
export const methodOf = ({ callee }: Call): string => namesAlong(callee).at(-1) ?? "";

/** Returns the positions of the skipped tests among all tests of a generated file. */
export function skippedIn(text: string): number[] {
  return testsIn(parseFile(text)).flatMap((test, at) => (methodOf(test) === "skip" ? [at] : []));
}

/** Returns the name of a file's machine, if the file tests this export, or this child machine of it. */
export function machineNameIn(text: string, { name, child = [] }: Pick<Source, "name" | "child">): string | undefined {
  const file = parseFile(text);
  const argumentsOf = (method: string): (string | undefined)[] =>
    callsIn(file)
      .find((call) => methodOf(call) === method)
      ?.arguments.map(nameOf) ?? [];
  const imported = nodesIn(file).flatMap((node) => {
    if (node.type === "ImportDefaultSpecifier") return "default";
    if (node.type === "ImportSpecifier") return nameOf(node.imported);
    return node.type === "ObjectPattern" ? node.properties.map((one) => "key" in one && nameOf(one.key)) : [];
  });
  const isSame = imported.includes(name) && argumentsOf("childOf").slice(1).join() === child.join();
  return isSame ? argumentsOf("describe")[0] : undefined;
}

/** Returns the input sequence of each test in a generated file, for `SearchOptions.keep`. */
export function readKept(text: string): KeptTest[] {
  const file = parseFile(text);
  const shared = new Map<string | undefined, string[]>();
  const textsIn = (node: Syntax | null | undefined): string[] => {
    if (node?.type === "Literal") return [String(node.value)];
    if (node?.type === "TemplateLiteral") return [node.quasis[0]?.value.cooked ?? ""];
    if (node?.type === "SpreadElement") return textsIn(node.argument);
    if (node?.type === "ArrayExpression") return node.elements.flatMap(textsIn);
    if (node?.type === "Identifier") return shared.get(node.name) ?? [];
    if (node?.type !== "CallExpression" || methodOf(node) !== "times") return [];
    const [count, ...steps] = node.arguments.flatMap(textsIn);
    return times(Number(count), ...steps);
  };
  for (const node of nodesIn(file))
    if (node.type === "VariableDeclarator") shared.set(nameOf(node.id), textsIn(node.init));
  const labelsOf = (call: Call): string[] => {
    const method = methodOf(call);
    const texts = call.arguments.flatMap(textsIn);
    if (method === "after") return texts.map((one) => one.replace(/^([\d.]+) ms/, "wait $1"));
    if (method === "advance") return [`wait ${texts.join(" ")}`];
    if (method === "settle") return [texts.join("=")];
    return method === "send" || method === "ignore" ? texts : [];
  };
  const kept = testsIn(file)
    .map(callsIn)
    .filter((calls) => !calls.some((call) => methodOf(call) === "holds"))
    .map((calls) => {
      const [start = ""] = textsIn(calls.find((call) => methodOf(call) === "startChart")?.arguments[1]);
      return { start, labels: calls.flatMap(labelsOf) };
    })
    .filter(({ labels }) => labels.length > 0);
  // A long path is split into several tests, and the last of them contains the whole path. Its prefixes are dropped.
  const isPart = ({ start, labels }: KeptTest, at: number): boolean =>
    kept.slice(at + 1).some((other) => other.start === start && labels.every((label, n) => other.labels[n] === label));
  return kept.filter((test, at) => !isPart(test, at));
}
