/** Finds valid keys whose values XState cannot use, or does not read in that place. */
import { types } from "node:util";
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { suggestionFor } from "#common/nearest-name";
import { isBuiltInAction } from "#common/xstate-internals";
import { isPlain } from "../../engine/recording-proxy.ts";
import type { Fault } from "../finding.ts";
import { atState, mistake, stateText, usedActions } from "./parts.ts";

const stateTypes: readonly AnyStateNode["type"][] = ["atomic", "compound", "parallel", "final", "history"];
const mayBeUnused = "the application may not need it";

export function ignoredValues(node: AnyStateNode): Fault[] {
  const { config, type, parent, machine } = node;
  const found: Fault[] = [];
  const add = (key: string, reason: string, doubt?: string): void =>
    void found.push(
      mistake(
        "ignored-config",
        `XState 5 ignores "${key}" of ${stateText(node)}: ${reason}`,
        { ...atState(node), key },
        doubt,
      ),
    );
  if (types.isProxy(config)) return [];
  if (typeof type === "string" && !stateTypes.includes(type)) {
    const suggestion = suggestionFor(type, stateTypes);
    add(
      "type",
      `there is no type "${type}"${suggestion}`,
      /final|parallel|history/.test(suggestion) ? undefined : mayBeUnused,
    );
  }
  if (config.target !== undefined && type !== "history")
    add("target", 'only a history state has one; did you mean "always"?', mayBeUnused);
  if (config.output !== undefined && parent !== undefined) {
    if (type !== "final") add("output", "the state is not final", mayBeUnused);
    else if (parent === machine.root && parent.config.output === undefined)
      add("output", 'a machine has an output only if its root has "output"', mayBeUnused);
  }
  if (Array.isArray(config.on)) add("on", "it must be an object with a key for each event", mayBeUnused);
  if (Array.isArray(config.after) && config.after.length > 0)
    add("after", "it takes the positions in the list for the delays");
  for (const [event, value] of Object.entries(config.on ?? {})) {
    const reason = flawOf(event, value, node);
    const subject = { transition: `${node.path.join(".")}|${event}|0`, ...atState(node) };
    if (reason !== undefined)
      found.push(
        mistake(
          "ignored-config",
          `"${event}" in "on" of ${stateText(node)} ${reason}`,
          subject,
          "the application may send such an event, or mean to ignore it",
        ),
      );
  }
  return found;
}

function flawOf(event: string, value: unknown, node: AnyStateNode): string | undefined {
  if (/^(done\.(invoke|state)|error\.(platform|execution))\b/.test(event))
    return 'is an event of XState 4: use "onDone" or "onError"';
  const hasDelays = event === "after" && isPlain(value) && Object.keys(value).some((key) => /^\d+$/.test(key));
  if (
    event === "always" ||
    hasDelays ||
    (/^on(Done|Error)$/.test(event) && (node.invoke.length > 0 || node.type !== "atomic"))
  )
    return "is taken for the name of an event";
  if (event.replace(/(^|\.)\*$/, "").includes("*")) return 'is no wildcard: only "*" and a final ".*" are';
  const isPlainFunction = typeof value === "function" && !types.isProxy(value) && !isBuiltInAction(value);
  return isPlainFunction ? "is a function, which never runs: write { actions: … }" : undefined;
}

/** Finds the objects among actions that are written like transitions. */
export function malformedActions(machine: AnyStateMachine): Fault[] {
  return usedActions(machine).flatMap(({ action, subject }) => {
    if (Array.isArray(action) && action.length > 0)
      return mistake("ignored-config", "a list inside a list of actions never runs: spread it", subject);
    if (!isPlain(action)) return [];
    const key = ["guard", "cond", "actions", "target", "exec"].find((name) => action[name] !== undefined);
    if (key === undefined) return [];
    const message = `XState 5 ignores the key "${key}" of an action: use enqueueActions(), or a transition`;
    return mistake("ignored-config", message, subject, "type" in action ? mayBeUnused : undefined);
  });
}
