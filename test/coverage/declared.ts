/** Makes the types that the compiler would give, for the tests that start no process. */
import { type Declared, type DeclaredTypes, fieldOf } from "#coverage/infer/declared";

/** A list has the members of a union of texts. The name of an optional field ends with `?`. */
type Shape = "text" | readonly string[] | { readonly [name: string]: Shape };

function declaredOf(shape: Shape): Declared {
  if (shape === "text") return { kind: shape };
  if (Array.isArray(shape)) return { kind: "text", values: shape };
  const fields = Object.entries(shape).map(
    ([name, part]) => [name.replace("?", ""), fieldOf(() => [declaredOf(part)], name.endsWith("?"))] as const,
  );
  return { kind: "object", fields: new Map(fields) };
}

export const typesFor = (shapes: Readonly<Record<string, Shape>>): DeclaredTypes =>
  new Map(Object.entries(shapes).map(([key, shape]) => [key, declaredOf(shape)]));
