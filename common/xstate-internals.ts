/**
 * Holds every use of what XState does not document: private fields, actor scopes, and the insides of built-in actions
 * and guards. test/common/xstate-internals.test.ts checks them against the oldest and the newest supported version.
 *
 * A user's machine may come from another copy of XState than Quorate's own, so this module imports only types.
 */
/* oxlint-disable no-underscore-dangle -- No other module may use XState's private fields. */
import type {
  AnyActorRef,
  AnyEventObject,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  AnyTransitionDefinition,
  InspectionEvent,
} from "xstate";

const ignore = (): void => undefined;

// ---------------------------------------------------------------------------------------------- machines and snapshots

/** Recognises a machine of XState 4 or 6. Returns undefined for any other value. */
export function otherMajorVersion(machine: unknown): "4" | "6" | undefined {
  if (typeof machine !== "object" || machine === null || !("idMap" in machine)) return undefined;
  // XState 5 has replaced `withConfig` by `provide`, and XState 6 has dropped `definition`.
  return "withConfig" in machine ? "4" : "definition" in machine ? undefined : "6";
}

/** Reports each new machine of one copy of XState, at least once. Returns a function that ends the reports. */
export function observeNewMachines(prototype: object, report: (machine: AnyStateMachine) => void): () => void {
  const name = "getInitialSnapshot";
  const own = Object.getOwnPropertyDescriptor(prototype, name) as PropertyDescriptor;
  // XState's constructor reads this method to bind it, so a getter observes every new machine.
  Object.defineProperty(prototype, name, {
    configurable: true,
    get(this: AnyStateMachine) {
      if ((this as object) !== prototype) report(this);
      return own.value as unknown;
    },
    set(this: object, value: unknown) {
      Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true });
    },
  });
  return () => void Object.defineProperty(prototype, name, own);
}

export function activeNodes(snapshot: AnyMachineSnapshot): AnyStateNode[] {
  return snapshot._nodes;
}

/** Replaces the active states of a snapshot. Their order decides the order in which parallel regions act. */
export function setActiveNodes(snapshot: AnyMachineSnapshot, nodes: readonly AnyStateNode[], value: unknown): void {
  Object.assign(snapshot, { _nodes: nodes, value });
}

/** Returns the transitions that an event would take, without taking them. */
export function selectTransitions(
  machine: AnyStateMachine,
  snapshot: AnyMachineSnapshot,
  event: AnyEventObject,
): AnyTransitionDefinition[] {
  return machine.getTransitionData(snapshot, event);
}

export function transitionsTaken(
  microstep: Extract<InspectionEvent, { type: "@xstate.microstep" }>,
): readonly AnyTransitionDefinition[] {
  return microstep._transitions;
}

export interface PromiseLogic {
  readonly config: (args: object) => unknown;
}

/** XState does not mark the logic of `fromPromise`. It is the only one that ends on the event of a resolved promise. */
export function isPromiseLogic(logic: unknown): logic is PromiseLogic {
  const { config, start, transition } = Object(logic) as Record<string, unknown>;
  if (typeof config !== "function" || typeof start !== "function" || typeof transition !== "function") return false;
  try {
    const next = transition({ status: "active" }, { type: "xstate.promise.resolve" }, {}) as { status: string };
    return next.status === "done";
  } catch {
    return false;
  }
}

/** XState names the inline logic of an `invoke` by its position and its state's id. */
const inlineSource = /^xstate\.invoke\.(\d+)\.(.*)/s;

export function isInlineSource(src: string): boolean {
  return inlineSource.test(src);
}

export function nodeById(machine: AnyStateMachine, id: string): AnyStateNode | undefined {
  return (machine as unknown as { idMap: Map<string, AnyStateNode> }).idMap.get(id);
}

export function logicNamed(machine: AnyStateMachine, src: string): unknown {
  const [, index, stateId] = inlineSource.exec(src) ?? [];
  if (stateId === undefined) return machine.implementations.actors[src];
  return [nodeById(machine, stateId)?.config.invoke].flat()[Number(index)]?.src;
}

// -------------------------------------------------------------------------------------------------------------- guards

/** The `check` method through which XState evaluates its built-in guards (`and`, `or`, `not`, `stateIn`). */
type GuardCheck = (snapshot: AnyMachineSnapshot, args: GuardArgs, self: unknown) => boolean;

export interface GuardArgs {
  readonly context: unknown;
  readonly event: unknown;
}

/** A guard, with the properties in which the built-in guards store their arguments. */
export type GuardFunction = ((args: GuardArgs, params: unknown) => boolean) & {
  readonly check?: GuardCheck;
  readonly guards?: readonly unknown[];
  readonly stateValue?: unknown;
};

/** Whether a guard is an `and`, an `or` or a `not`. Its `name` says which. */
export function isComposite(
  guard: GuardFunction | undefined,
): guard is GuardFunction & { readonly guards: readonly unknown[] } {
  return guard?.check !== undefined && Array.isArray(guard.guards);
}

/** Tells `and` from `or` by the method that its `check` calls, because bundlers and minifiers rename the guard itself. */
export function junctionOf({ check }: GuardFunction): "and" | "or" | undefined {
  const method = /\.(every|some)\(/.exec(String(check))?.[1];
  return method === undefined ? undefined : method === "every" ? "and" : "or";
}

export function isBuiltInGuard(guard: object | undefined): boolean {
  return guard !== undefined && "check" in guard;
}

/** Returns undefined for a custom guard. */
export function evaluateBuiltInGuard(
  guard: GuardFunction,
  snapshot: AnyMachineSnapshot,
  args: GuardArgs,
): boolean | undefined {
  return guard.check?.(snapshot, args, guard);
}

/** Makes a guard to which XState passes the whole snapshot, as it does to its built-in guards. */
export function snapshotGuard(check: GuardCheck): GuardFunction {
  const watched = (): boolean => false;
  return Object.assign(watched, { check });
}

// ------------------------------------------------------------------------------------------------------------- actions

/** The properties in which built-in actions, such as `assign`, `sendTo` and `enqueueActions`, store their arguments. */
export interface BuiltInAction {
  readonly to?: unknown;
  readonly event?: unknown;
  readonly src?: unknown;
  readonly collect?: (...args: unknown[]) => unknown;
  readonly assignment?: ((...args: unknown[]) => unknown) | Readonly<Record<string, unknown>>;
}

export function isBuiltInAction(action: object): boolean {
  return "resolve" in action;
}

/** Lists the arguments of a built-in action, except for an assignment and the logic of a child. */
export function argumentsOfBuiltIn(action: BuiltInAction): unknown[] {
  return Object.entries(action)
    .filter(([name]) => !["resolve", "execute", "src", "assignment"].includes(name))
    .map(([, value]) => value as unknown);
}

/** XState calls this method of a built-in action, with the action itself as the fifth argument. */
export type Resolve = (scope: unknown, snapshot: unknown, args: never, params: unknown, ...rest: object[]) => unknown;

/** Copies a built-in action with another `resolve` method. Its other properties, which hold the user's functions, stay as they are. */
export function withResolve(action: object, resolve: Resolve): unknown {
  const copy = Object.assign(() => undefined, action, { resolve });
  return Object.defineProperty(copy, "name", { value: (action as { name?: string }).name });
}

/** A `raise`, an `after` or a `sendTo` whose delay has resolved to no number, which XState takes for no delay. */
export interface MissingDelay {
  readonly isRaised: boolean;
  readonly event: AnyEventObject;
  /** The name, the function or the value that the action has as its delay. */
  readonly delay: unknown;
}

const missingDelayKey = Symbol.for("quorate.onMissingDelay");
const revealing = new WeakSet<object>();

/**
 * Makes an action report a missing delay to a hosted scope, because its resolved parameters equal those of an action
 * without a delay. The action is changed in place, but behaves as before in every other scope.
 */
export function revealDelays(action: unknown): void {
  if (typeof action !== "function" || !isBuiltInAction(action) || revealing.has(action)) return;
  const { type, delay, collect, resolve } = action as BuiltInAction & {
    readonly type?: string;
    readonly delay?: unknown;
    readonly resolve?: Resolve;
  };
  if (delay === undefined && collect === undefined) return;
  revealing.add(action);
  const reveal: Resolve = (scope, ...rest) => {
    const result = resolve?.(scope, ...rest) as [unknown, RaiseParams | undefined, unknown[] | undefined];
    const report = (scope as { [missingDelayKey]?: (missing: MissingDelay) => void })[missingDelayKey];
    if (report === undefined) return result;
    const [, params, enqueued = []] = result;
    for (const one of enqueued) revealDelays(one);
    if (params !== undefined && typeof params.delay !== "number")
      report({ isRaised: type === "xstate.raise", event: params.event, delay });
    return result;
  };
  Reflect.set(action, "resolve", reveal);
}

/** An action of a step, with its resolved parameters. */
export interface ReportedAction {
  readonly type: string;
  readonly params: unknown;
}

/** An action as XState 5.19 and later pass it to an actor scope. */
export interface ExecutableAction extends ReportedAction {
  readonly info: { readonly context: unknown; readonly event: unknown };
  readonly exec: ((info: unknown, params: unknown) => unknown) | undefined;
}

/** The fields of the built-in actions' resolved parameters that the stepper reads. */
export interface RaiseParams {
  readonly event: AnyEventObject;
  readonly id?: string;
  readonly delay?: number;
}

export interface SendToParams extends RaiseParams {
  readonly to: AnyActorRef | undefined;
}

export interface SpawnParams {
  readonly id?: string;
  readonly actorRef?: AnyActorRef;
  readonly src: unknown;
  readonly input?: unknown;
}

// -------------------------------------------------------------------------------------------------------------- actors

/** The options of an `invoke`, a `spawn` or a `spawnChild` that decide whether the child can be durable. */
export interface ChildOptions {
  readonly src?: unknown;
  readonly systemId?: unknown;
  readonly syncSnapshot?: unknown;
}

/** The actor that XState constructs for a child, before it has a snapshot. */
export interface NewActor {
  readonly id: string;
  readonly src: unknown;
  readonly options: ChildOptions & { readonly input?: unknown };
  start?: () => void;
}

const inertLogic = { getInitialSnapshot: () => ({ status: "active" }) };

/** Keeps XState from running any of a new child's logic. XState calls `start` where it would start the child. */
export function makeInert(child: NewActor, start: () => void): void {
  Object.assign(child, { logic: inertLogic, start });
}

/** Makes a reference that XState takes for a running actor. It stops such a child only after the step's events to it. */
export function runningRef(id: string, sessionId: string, system: object): { readonly id: string } {
  const ref = { id, sessionId, system, _processingStatus: 1, toJSON: () => ({ xstate$$type: 1, id }) };
  return ref;
}

export function parentOf(actor: object): AnyActorRef | undefined {
  return (actor as AnyActorRef)._parent;
}

/** Returns the input with which an actor was created. The snapshot of a promise drops it once the promise has settled. */
export function inputOf(actor: AnyActorRef): unknown {
  return (actor as unknown as Partial<NewActor>).options?.input;
}

/** Sets the target of a reference's `sendParent`, and returns the reference. */
export function withParent<Ref extends object>(ref: Ref, parent: object | undefined): Ref {
  return Object.assign(ref, { _parent: parent });
}

/** Whether a function's source names a member through which an actor reaches its system or its parent. */
export function namesOtherActors(source: string): boolean {
  return /\b(system|_parent)\b/.test(source);
}

/** Lets a second actor with one `systemId` replace the first. XState never frees the id of an actor that never ran. */
export function allowDuplicateSystemIds(system: AnyActorRef["system"]): void {
  const named = new Map<string, unknown>();
  Object.assign(system, {
    _set: (id: string, actor: unknown) => void named.set(id, actor),
    get: (id: string) => named.get(id),
  });
}

// -------------------------------------------------------------------------------------------------------- actor scopes

// A scope has the type `never`, so that `transition` and `getInitialSnapshot` of any copy of XState accept it.

/** Makes a scope in which a step has no effect. From XState 5.19 on, `onAction` receives the step's actions. */
export function inertScope(self?: AnyActorRef, onAction: (action: ExecutableAction) => void = ignore): never {
  return {
    self: self ?? {},
    system: self?.system ?? { _sendInspectionEvent: ignore },
    id: "",
    sessionId: "",
    logger: ignore,
    defer: ignore,
    stopChild: ignore,
    emit: ignore,
    actionExecutor: onAction,
  } as never;
}

/** Takes the place of XState's actor and its system during a step. */
export interface StepHost<Ref> {
  readonly self: Ref;
  readonly id: string;
  readonly sessionId: string;
  /** The part of the system that a user's code can reach. `hostedScope` adds the private part to this object. */
  readonly system: object;
  /** Returns the session id of the next child, which is also the id of a child without a name. */
  readonly nextSessionId: () => string;
  /** Receives each action. The `exec` of a built-in one calls the members below. */
  readonly execute: (action: ExecutableAction) => void;
  /** Receives work that must run after the macrostep. */
  readonly defer: (run: () => void) => void;
  readonly log: (...values: unknown[]) => void;
  readonly emit?: () => void;
  readonly send: (to: unknown, event: AnyEventObject) => void;
  readonly schedule: (to: unknown, event: AnyEventObject, delayMs: number, id?: string) => void;
  readonly cancel: (id: string) => void;
  readonly stopChild: (child: Ref) => void;
  /** Receives a new child before XState runs any of its logic. */
  readonly onChild: (child: NewActor) => void;
  readonly onMicrostep: (
    snapshot: AnyMachineSnapshot,
    transitions: readonly AnyTransitionDefinition[],
    event: AnyEventObject,
  ) => void;
  /** Hears from the actions that have passed through `revealDelays`. */
  readonly onMissingDelay?: (missing: MissingDelay) => void;
}

/** Makes a scope that passes all effects of a step to `host`. It needs XState 5.19 or later. */
export function hostedScope<Ref>(host: StepHost<Ref>): never {
  const system = Object.assign(host.system, {
    _bookId: host.nextSessionId,
    _set: ignore,
    _unregister: ignore,
    _relay: (_source: unknown, to: unknown, event: AnyEventObject) => host.send(to, event),
    _sendInspectionEvent: (event: InspectionEvent) => {
      if (event.type === "@xstate.actor") host.onChild(event.actorRef as unknown as NewActor);
      else if (event.type === "@xstate.microstep")
        host.onMicrostep(event.snapshot as AnyMachineSnapshot, transitionsTaken(event), event.event);
    },
    scheduler: {
      schedule: (_source: unknown, to: unknown, event: AnyEventObject, delayMs: number, id?: string) =>
        host.schedule(to, event, delayMs, id),
      cancel: (_source: unknown, id: string) => host.cancel(id),
    },
  });
  const { self, id, sessionId, defer, stopChild } = host;
  return {
    self,
    id,
    sessionId,
    system,
    defer,
    stopChild,
    emit: host.emit ?? ignore,
    logger: host.log,
    actionExecutor: host.execute,
    [missingDelayKey]: host.onMissingDelay,
  } as never;
}

/** XState announces a custom action to the inspector just before it calls it. This exception prevents the call. */
const notCalled = new Error("the action is only recorded");

/**
 * Reads the actions of a step from a machine of XState 5.13 to 5.18, without running them.
 *
 * Later versions pass each action as data to the scope's `actionExecutor`. These versions pass a closure to the scope's
 * `defer` instead, as long as the actor has not started. So each closure is called with a scope that only records what
 * it is asked to do, in the form that the later versions report.
 */
export class DeferredActions {
  /** The members of an actor scope that the closures use. */
  readonly #scope: object;
  readonly #report: (action: ReportedAction) => void;
  #closures: (() => void)[] = [];
  #children: NewActor[] = [];
  /** The nesting of the closure that runs, or 0 during the step itself. */
  #depth = 0;

  constructor(system: AnyActorRef["system"], report: (action: ReportedAction) => void) {
    this.#report = report;
    const record = (name: string, params: unknown): void => report({ type: `xstate.${name}`, params });
    const recordingSystem = {
      ...system,
      scheduler: {
        schedule: (_: unknown, to: unknown, event: unknown, delay: number, id?: string) =>
          record("sendTo", { to, event, delay, id }),
        cancel: (_: unknown, sendId: string) => record("cancel", { sendId }),
      },
      _relay: (_: unknown, to: unknown, event: unknown) => record("sendTo", { to, event }),
      _unregister: () => undefined,
    };
    const currentSystem = (): object => (this.#depth === 0 ? system : recordingSystem);
    this.#scope = {
      get system() {
        return currentSystem();
      },
      defer: (closure: () => void) => (this.#depth === 0 ? this.#closures.push(closure) : this.#call(closure)),
      logger: (...labelAndValue: unknown[]) => record("log", { value: labelAndValue.at(-1) }),
      stopChild: (child: unknown) => record("stopChild", child),
      emit: (event: unknown) => record("emit", { event }),
    };
  }

  /** Returns the scope for the steps of `self`, which reports the actions of every version. */
  scopeOf(self: AnyActorRef): never {
    return Object.assign(this.#scope, {
      self,
      id: self.id,
      sessionId: self.sessionId,
      actionExecutor: this.#report,
    }) as never;
  }

  /** Must receive every inspection event of the system. */
  inspect(event: InspectionEvent): void {
    if (event.type === "@xstate.actor") this.#children.push(event.actorRef as unknown as NewActor);
    if (event.type !== "@xstate.action" || this.#depth === 0) return;
    this.#report(event.action);
    throw notCalled;
  }

  /** Runs a step of the machine, and then reports the actions that it has deferred. */
  during<T>(step: () => T): T {
    this.#closures = [];
    this.#children = [];
    const result = step();
    if (this.#closures.length === 0) return result;
    for (const child of this.#children) child.start = () => this.#started(child);
    for (const closure of this.#closures) this.#call(closure);
    for (const child of this.#children) delete child.start;
    return result;
  }

  #started(child: NewActor): void {
    // The action `spawnChild` defers twice. In every version, `spawn` inside an assignment defers once and is no action.
    if (this.#depth > 1)
      this.#report({
        type: "xstate.spawnChild",
        params: { actorRef: child, src: child.src, input: child.options.input },
      });
  }

  #call(closure: () => void): void {
    this.#depth += 1;
    try {
      closure();
    } catch (error) {
      if (error !== notCalled) throw error;
    } finally {
      this.#depth -= 1;
    }
  }
}
