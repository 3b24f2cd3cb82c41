/** The entry of source-child.ts. Vite closes its module runner after this import, so the function runs within it: it may import more. */
const [file = "", name = "", ...args] = process.argv.slice(1);
const loaded = (await import(/* @vite-ignore */ file)) as Record<string, (...args: string[]) => Promise<void>>;
await loaded[name]!(...args);
