/**
 * Reads an application's values without running its code, and names those that are not unfolded, such as dates and DOM
 * nodes. A browser cannot detect a proxy, so there it is read like an object.
 */
import type { Json } from "#protocol/trace";
import { bigintMark, undefinedMark } from "./plain-text.ts";

const inBrowser = {
  isProxy: (_value: unknown): boolean => false,
  isDate: (value: unknown) => value instanceof Date,
  isNativeError: (value: unknown) => value instanceof Error,
  isAnyArrayBuffer: (value: unknown) => value instanceof ArrayBuffer,
  isMap: (value: unknown) => value instanceof Map,
  isSet: (value: unknown) => value instanceof Set,
};

/** The page shares this module, and has no types of Node.js. */
const { process } = globalThis as {
  readonly process?: { getBuiltinModule?(name: "node:util"): { readonly types: unknown } };
};

export const types = (process?.getBuiltinModule?.("node:util").types ?? inBrowser) as typeof inBrowser;

const getterMark = "(getter)";

/** Reads a property without running a getter. The prototype chain is searched too, because errors inherit `name`. */
export function own(value: object, name: string | symbol): unknown {
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    if (types.isProxy(at)) return "(proxy)";
    const field = Object.getOwnPropertyDescriptor(at, name);
    if (field !== undefined) return "value" in field ? field.value : getterMark;
  }
  return undefined;
}

function readString(value: object, name: string | symbol): string {
  const text = own(value, name);
  return typeof text === "string" ? text : "";
}

/** Converts a value that is neither a string nor an object. */
export function scalar(value: unknown): Json {
  switch (typeof value) {
    case "number":
      // JSON has no negative zero, and the addition turns it into 0.
      return Number.isFinite(value) ? value + 0 : String(value);
    case "boolean":
      return value;
    case "bigint":
      return bigintMark(String(value));
    case "symbol":
      return value.toString();
    case "function":
      return types.isProxy(value) ? "(proxy)" : `function ${readString(value, "name")}`;
    case "undefined":
      return undefinedMark;
    default:
      return null;
  }
}

/** Returns the text that stands for an object, or undefined if the object is unfolded. */
export function opaqueText(value: object): string | undefined {
  if (types.isProxy(value)) return "(proxy)";
  if (Array.isArray(value)) return undefined;
  if (Object.hasOwn(value, "sessionId") && typeof own(value, "send") === "function")
    return `actor ${readString(value, "id")}`;
  if (Object.hasOwn(value, "$$typeof") && isReactElement(value))
    return `(React <${componentName(own(value, "type"))}>)`;
  if (Object.getPrototypeOf(value) === Object.prototype) return undefined;
  if (types.isDate(value)) {
    const ms = Date.prototype.getTime.call(value);
    return Number.isNaN(ms) ? "invalid date" : new Date(ms).toISOString();
  }
  if (types.isNativeError(value)) return `${readString(value, "name")}: ${readString(value, "message")}`;
  if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return `(${(value as ArrayBuffer).byteLength} bytes)`;
  return types.isMap(value) || types.isSet(value) ? undefined : platformText(value);
}

/** React 19 has renamed the symbol of its elements. */
function isReactElement(value: object): boolean {
  const kind = own(value, "$$typeof");
  return kind === Symbol.for("react.element") || kind === Symbol.for("react.transitional.element");
}

/** The type of an element is a tag, a component, a symbol such as that of `Fragment`, or a wrapper such as `memo`. */
function componentName(type: unknown, wrappers = 2): string {
  if (typeof type === "string") return type;
  if (typeof type === "symbol") return type.description ?? "";
  if (Object(type) !== type || wrappers < 0) return "anonymous";
  const name = ["displayName", "name"].map((key) => readString(type as object, key)).find((one) => /^[^(]/.test(one));
  return name ?? componentName(own(type as object, "type") ?? own(type as object, "render"), wrappers - 1);
}

/**
 * Names a DOM node or a window, on which frameworks keep their whole trees. Other objects of the platform, such as a
 * `File`, and instances of classes are named if they have no fields to show, because they may have private ones.
 */
function platformText(value: object): string | undefined {
  const tag = readString(value, Symbol.toStringTag);
  if (own(value, "nodeType") === getterMark && own(value, "nodeName") === getterMark)
    return `(DOM ${elementText(value) ?? (/^[^(]/.test(tag) ? tag : "node")})`;
  const name = /^[^(]/.test(tag) ? tag : className(value);
  return name !== undefined && (tag === "Window" || Object.keys(value).length === 0) ? `(${name})` : undefined;
}

/** Returns undefined for a plain object, also for one of another realm. */
function className(value: object): string | undefined {
  const maker = own(value, "constructor");
  const name = typeof maker === "function" ? readString(maker, "name") : "Object";
  return name === "Object" ? undefined : /^[A-Z]\w*$/.test(name) ? name : "Instance";
}

/** The getters are taken from the platform's own prototype, so that none of a custom element runs. */
function elementText(node: object): string | undefined {
  try {
    const { prototype } = Reflect.get(globalThis, "Element") as { readonly prototype: object };
    const [name, id] = ["localName", "id"].map((key) => Reflect.get(prototype, key, node) as string);
    return `<${name}${id === "" ? "" : `#${id}`}>`;
  } catch {
    return undefined;
  }
}
