// Lists and resolves JSON pointers (RFC 6901) in a sample payload.

/** The most pointers to suggest. */
const MAX_SUGGESTED_POINTERS = 200;

const escapePointerSegment = (key: string) => key.replaceAll("~", "~0").replaceAll("/", "~1");

/** The pointers in a sample payload, including those of objects and arrays. */
export function jsonPointersOf(example: unknown): string[] {
  const places: string[] = [];
  const open: (readonly [place: string, value: unknown])[] = [["", example]];
  for (let next = open.shift(); next && places.length < MAX_SUGGESTED_POINTERS; next = open.shift()) {
    const [place, value] = next;
    if (place !== "") places.push(place);
    if (typeof value !== "object" || value === null) continue;
    for (const [key, inner] of Object.entries(value)) open.push([`${place}/${escapePointerSegment(key)}`, inner]);
  }
  return places;
}

/** The value at a pointer, or undefined if there is none. */
export function valueAtPointer(example: unknown, place: string): unknown {
  if (place === "") return example;
  if (!place.startsWith("/")) return undefined;
  let value = example;
  for (const key of place.slice(1).split("/")) {
    if (typeof value !== "object" || value === null) return undefined;
    const name = key.replaceAll("~1", "/").replaceAll("~0", "~");
    value = Object.hasOwn(value, name) ? (value as Record<string, unknown>)[name] : undefined;
  }
  return value;
}

/** Builds a payload that has each value at its pointer. Empty pointers are skipped. */
export function buildPayload(values: readonly (readonly [pointer: string, value: unknown])[]): object {
  type Tree = Record<string, unknown>;
  const root: Tree = Object.create(null) as Tree;
  for (const [pointer, value] of values) {
    const keys = pointer
      .split("/")
      .slice(1)
      .map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
    const last = keys.pop();
    if (last === undefined) continue;
    let parent = root;
    for (const key of keys) {
      if (typeof parent[key] !== "object") parent[key] = Object.create(null);
      parent = parent[key] as Tree;
    }
    parent[last] ??= value;
  }
  return root;
}
