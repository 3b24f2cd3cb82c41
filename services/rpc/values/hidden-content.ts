/** Decides whether a copy of an object's own enumerable fields would lose some of its content. */

export function hasSymbolField(object: object): boolean {
  const symbols = Object.getOwnPropertySymbols(object);
  return symbols.some((symbol) => Object.prototype.propertyIsEnumerable.call(object, symbol));
}

/**
 * Finds content of an object that is outside its own enumerable fields.
 * @param fieldCount the number of its own enumerable fields.
 * @returns a description that completes "an object with …", or null if there is no such content.
 */
export function hiddenContent(object: object, fieldCount: number): string | null {
  const prototype = Object.getPrototypeOf(object) as object | null;
  const traits = prototype === null || prototype === Object.prototype ? null : traitsOf(prototype);
  if (fieldCount === 0) {
    // Built-in classes have their own `Object.prototype.toString` tag, and keep their state in internal slots that a copy would lose.
    const isTagged = Object.prototype.toString.call(object) !== "[object Object]";
    const isOpaque = traits?.isClass === true && (traits.hasContent || Reflect.ownKeys(object).length > 0);
    if (isTagged || isOpaque) return "no content in enumerable fields";
  }
  if (traits?.hasPrivateFields === true) return "private fields";
  return hasSymbolField(object) ? "a field whose name is a symbol" : null;
}

/** The properties of a prototype chain that indicate hidden content in its instances. */
interface Traits {
  /** Whether the prototype belongs to a class. It is false for the Object.prototype of any realm. */
  readonly isClass: boolean;
  readonly hasPrivateFields: boolean;
  /** The chain has getters, data or a `toJSON`, so an instance without fields is not simply empty. */
  readonly hasContent: boolean;
}

const traitsCache = new WeakMap<object, Traits>();

function traitsOf(prototype: object): Traits {
  const cached = traitsCache.get(prototype);
  if (cached !== undefined) return cached;
  const parent = Object.getPrototypeOf(prototype) as object | null;
  const inherited = parent === null ? null : traitsOf(parent);
  const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  const constructor: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  const hasContent = properties.some(
    ([name, { value }]) => name === "toJSON" || (name !== "__proto__" && typeof value !== "function"),
  );
  const traits = {
    isClass: parent !== null || hasContent,
    hasPrivateFields:
      inherited?.hasPrivateFields === true ||
      (typeof constructor === "function" && declaresPrivateFields(Function.prototype.toString.call(constructor))),
    hasContent: hasContent || inherited?.hasContent === true,
  };
  traitsCache.set(prototype, traits);
  return traits;
}

const commentOrString = /\/\/.*|\/\*[^]*?\*\/|"(?:\\[^]|[^"\\\n])*"|'(?:\\[^]|[^'\\\n])*'|`(?:\\[^]|[^`\\])*`/g;
/** Matches the declaration of a private instance field. It skips private methods and static fields, which hold no data of an instance. */
const privateField = /[{};\n]\s*#[\p{ID_Continue}$]+\s*[=;}\n]/u;
/** Matches the code that TypeScript, esbuild, Babel and SWC emit for a private field if the target is older than ES2022. */
const compiledPrivateField = /\b_\w+\.set\(this,|(?:__privateAdd|PrivateFieldInitSpec|_private_field_init)\(this,/;

/** JavaScript has no reflection for private fields, so the source of the class is the only evidence. */
function declaresPrivateFields(source: string): boolean {
  const code = source.replace(commentOrString, " ");
  return privateField.test(code) || compiledPrivateField.test(code);
}
