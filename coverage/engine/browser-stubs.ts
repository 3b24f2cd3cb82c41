/** Defines stubs of browser globals when it is loaded. */
import { stored } from "./freeze.ts";
import { ownCode } from "./own-code.ts";
import { proxyTarget } from "./recording-proxy.ts";

/** An inert stub. Every property access, call and construction returns the stub itself. */
const nothing: object = new Proxy(proxyTarget, {
  get: (_, name) =>
    name === Symbol.toPrimitive ? () => "" : typeof name === "symbol" || name === "then" ? undefined : nothing,
  set: () => true,
  apply: () => nothing,
  construct: () => nothing,
});

function withRest(known: object): object {
  return new Proxy(known, {
    get: (target, name) => (name in target ? (Reflect.get(target, name) as unknown) : nothing),
  });
}

function storage(prefix: string): object {
  const used = (key: string): string => (stored.keys.add(prefix + key), prefix + key);
  const setItem = (key: string, value?: string): void => void (stored.items = { ...stored.items, [used(key)]: value });
  const keys = (): string[] =>
    Object.keys(stored.items).filter((key) => key.startsWith(prefix) && stored.items[key] !== undefined);
  const others = (): object =>
    Object.fromEntries(Object.entries(stored.items).filter(([key]) => !key.startsWith(prefix)));
  return {
    getItem: ownCode((key: string) => stored.items[used(key)] ?? null),
    setItem: ownCode(setItem),
    key: ownCode((at: number) => keys()[at]?.slice(prefix.length) ?? null),
    get length() {
      return keys().length;
    },
    removeItem: (key: string) => setItem(key),
    clear: ownCode(() => void (stored.items = { ...others() })),
  };
}

const ignore = (): void => undefined;
const listeners = { addEventListener: ignore, removeEventListener: ignore, dispatchEvent: () => true };

const others =
  "Audio Image HTMLElement Notification MutationObserver IntersectionObserver ResizeObserver FileReader XMLHttpRequest speechSynthesis chrome".split(
    " ",
  );

const browser: Readonly<Record<string, unknown>> = {
  ...listeners,
  window: globalThis,
  self: globalThis,
  document: withRest({ ...listeners, hidden: false, visibilityState: "visible", cookie: "", title: "" }),
  navigator: withRest({ onLine: true, language: "en", userAgent: "", ...listeners }),
  location: new URL("http://localhost/"),
  history: { pushState: ignore, replaceState: ignore, back: ignore, length: 1 },
  localStorage: storage("local "),
  sessionStorage: storage("session "),
  matchMedia: (media: string) => ({ matches: false, media, ...listeners, addListener: ignore, removeListener: ignore }),
  innerWidth: 1024,
  innerHeight: 768,
  scrollTo: ignore,
  alert: ignore,
  confirm: () => true,
  requestAnimationFrame: () => 0,
  cancelAnimationFrame: ignore,
  ...Object.fromEntries(others.map((name) => [name, nothing])),
};

/** The storage of jsdom would carry the writes of one test into the next. */
function isRealStorage(name: string): boolean {
  const Storage: unknown = Reflect.get(globalThis, "Storage");
  try {
    return (
      name.endsWith("Storage") && typeof Storage === "function" && Reflect.get(globalThis, name) instanceof Storage
    );
  } catch {
    // jsdom refuses to give a storage to a page without an origin.
    return true;
  }
}

for (const [name, value] of Object.entries(browser))
  if (!(name in globalThis) || isRealStorage(name))
    Reflect.defineProperty(globalThis, name, { value, configurable: true, writable: true });
