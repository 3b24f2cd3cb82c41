/** Asks the compiler for the types of a machine's payloads, and for those of a factory's arguments. */
import { readFileSync, realpathSync } from "node:fs";
import type { AnyStateMachine } from "xstate";
import { actorNames, nodesBelow } from "../../engine/chart.ts";
import { messageOf } from "../../engine/world.ts";
import { type Declared, type DeclaredTypes, type Field, merged } from "../../infer/declared.ts";
import { callOfCreation } from "../../infer/machine-factories.ts";
import { unblocked } from "../../side-effects/block.ts";
import { isTypeScript, programOf } from "./programs.ts";
import { TypeReader } from "./type-reader.ts";
import type { Program, TreeNode, Type } from "./typescript.ts";

interface Answer<T> {
  readonly found?: T | undefined;
  /** Why the compiler has not answered. */
  readonly failure?: string;
}

/** The positions of these parameters of `StateMachine` are the same in every release of XState 5. */
const typeParameters = { context: 0, events: 1, actors: 3, input: 9 };
const answers = new WeakMap<object, Answer<DeclaredTypes>>();

function ask<T>(file: string, read: (program: Program, tree: TreeNode) => T | undefined): Answer<T> {
  try {
    return unblocked(() => {
      const program = programOf(file);
      const tree = program.treeOf(file);
      return { found: tree && read(program, tree) };
    });
  } catch (error) {
    return { failure: messageOf(error).replace(/\n.*/s, "") };
  }
}

/** Lists the calls around a position, the innermost first. */
function callsAround(node: TreeNode, offset: number): TreeNode[] {
  const child = node.forEachChild((one) => (one.pos <= offset && offset < one.end ? one : undefined));
  return [...(child === undefined ? [] : callsAround(child, offset)), ...(node.arguments === undefined ? [] : [node])];
}

function offsetOf(path: string, line: number, column: number): number {
  const lines = readFileSync(path, "utf8")
    .replace(/^\uFEFF/, "")
    .split(/(?<=\n)/);
  return lines.slice(0, line - 1).join("").length + column - 1;
}

/** Lists the logic of each actor by its name: those of `setup` or `types`, of the second argument, and of the chart. */
function actorsOf(
  machine: AnyStateMachine,
  reader: TypeReader,
  provided: Type | undefined,
  args: readonly (Type | undefined)[],
) {
  const [config, implementations] = args;
  const nodes = nodesBelow(machine.root);
  const names = actorNames(nodes);
  const named = reader
    .membersOf(provided)
    .flatMap((actor) =>
      reader
        .typesAt(actor, "src")
        .flatMap(({ value }) =>
          typeof value === "string" ? [{ name: value, logic: reader.typesAt(actor, "logic") }] : [],
        ),
    );
  const given = Object.keys(machine.implementations.actors).map((name) => ({
    name,
    logic: reader.typesAt(implementations, "actors", name),
  }));
  const inline = nodes.flatMap(({ path, invoke }) =>
    invoke.map(({ id }, at) => {
      const place = [...path.flatMap((key) => ["states", key]), "invoke"];
      const logic = [[], [String(at)]].flatMap((index) => reader.typesAt(config, ...place, ...index, "src"));
      return { name: names.get(id) ?? id, logic };
    }),
  );
  return [...named, ...given, ...inline];
}

function typesOfCall(machine: AnyStateMachine, program: Program, call: TreeNode, type: Type): DeclaredTypes {
  const { checker } = program;
  const reader = new TypeReader(program);
  const given = checker.getTypeArguments(type);
  const types = new Map<string, Declared>();
  const add = (key: string, declared: Declared | undefined): void => {
    if (declared !== undefined && !types.has(key)) types.set(key, declared);
  };
  add("xstate.context", reader.fieldFor(() => [given[typeParameters.context]]).type());
  add("xstate.init", reader.fieldFor(() => [given[typeParameters.input]]).type());
  const events = new Map<string, Declared[]>();
  for (const event of reader.sorted(reader.membersOf(given[typeParameters.events]))) {
    const declared = reader.declaredOf(event);
    const fields = new Map([...(declared?.fields ?? [])].filter(([name]) => name !== "type"));
    for (const { value } of reader.typesAt(event, "type"))
      if (typeof value === "string" && !value.startsWith("xstate."))
        events.set(value, [...(events.get(value) ?? []), { ...declared, kind: "object", fields }]);
  }
  for (const [name, members] of events) add(name, merged(members));
  const args = (call.arguments ?? []).map((node) => checker.getTypeAtLocation(node));
  for (const { name, logic } of actorsOf(machine, reader, given[typeParameters.actors], args)) {
    const done = logic
      .flatMap((one) => reader.typesAt(one, "getInitialSnapshot"))
      .flatMap((one) => checker.getSignaturesOfType(one, 0))
      .flatMap((signature) => reader.membersOf(checker.getReturnTypeOfSignature(signature)))
      .filter((snapshot) => reader.typesAt(snapshot, "status").some(({ value }) => value === "done"));
    const output = reader.fieldFor(() => done.flatMap((snapshot) => reader.typesAt(snapshot, "output")));
    if (output.type() !== undefined)
      add(`xstate.done ${name}`, { kind: "object", fields: new Map([["output", output]]) });
  }
  return types;
}

/** The call that has made a machine has its type, whether the machine is exported, a child, or made by a factory. */
function answerFor(machine: AnyStateMachine): Answer<DeclaredTypes> {
  const place = callOfCreation(machine);
  if (place === undefined || !isTypeScript(place.path)) return {};
  const answer =
    answers.get(machine) ??
    ask(place.path, (program, tree) => {
      for (const call of callsAround(tree, offsetOf(place.path, place.line, place.column))) {
        const type = program.checker.getTypeAtLocation(call);
        if (type?.getSymbol()?.name === "StateMachine") return typesOfCall(machine, program, call, type);
      }
      throw new Error("it finds no machine there, so it may lack the types of xstate");
    });
  answers.set(machine, answer);
  return answer;
}

/** A machine in JavaScript has no types, and loads no compiler. */
export const typesOf = (machine: AnyStateMachine): DeclaredTypes => answerFor(machine).found ?? new Map();

/** Returns a sentence if the types of a machine were asked for in vain. */
export function typeNotices(machine: AnyStateMachine): string[] {
  const { failure } = answers.get(machine) ?? {};
  return failure === undefined
    ? []
    : [`payloads are guessed as for JavaScript, because typescript gives no types: ${failure}`];
}

/** Returns the parameters of an exported function or class, or of a method of its result, as `arg0` and so on. */
export function parametersOf(file: string, name: string, method?: string): Declared | undefined {
  if (!isTypeScript(file)) return undefined;
  return ask(realpathSync(file), (program, tree): Declared | undefined => {
    const { checker } = program;
    const reader = new TypeReader(program);
    const signatureOf = (type: Type | undefined) =>
      type && [0, 1].flatMap((kind) => checker.getSignaturesOfType(type, kind))[0];
    const module = checker.getSymbolAtLocation(tree);
    const symbol = module && checker.getExportsOfModule(module).find((one) => one.name === name);
    const own = signatureOf(symbol && checker.getTypeOfSymbol(symbol));
    const signature =
      method === undefined ? own : signatureOf(reader.typesAt(own && checker.getReturnTypeOfSignature(own), method)[0]);
    const fields = signature
      ?.getParameters()
      .map((one, at): [string, Field] => [`arg${at}`, reader.fieldForSymbol(one)]);
    return fields && { kind: "object", fields: new Map(fields) };
  }).found;
}
