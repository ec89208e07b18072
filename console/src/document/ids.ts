/** IDs of journeys, stages, variables and outcomes. */

const MAX_ID_LENGTH = 32;

export const isId = (text: string) => /^[a-z][a-z0-9_]{0,31}$/.test(text);

export const ID_FORMAT_HINT = "Use up to 32 lowercase letters, digits and underscores, starting with a letter.";

/** `documents_submitted` as "Documents submitted". */
export function humaniseId(name: string): string {
  const words = name.replaceAll("_", " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Derives an ID from a name: "Documents wanted" becomes `documents_wanted`, "3 days" becomes `stage_3_days`. */
export function slugify(name: string, fallback: string): string {
  const plain = name
    .normalize("NFKD")
    .replace(/\p{M}|['’]/gu, "")
    .toLowerCase()
    .replaceAll("ß", "ss")
    .replace(/[^a-z0-9]+/g, "_")
    .replace(/^_/, "");
  return (/^[a-z]/.test(plain) ? plain : `${fallback}_${plain}`).slice(0, MAX_ID_LENGTH).replace(/_+$/, "");
}

const withNumberSuffix = (id: string, count: number) =>
  `${id.slice(0, MAX_ID_LENGTH - 1 - String(count).length)}_${count}`;

/** `id`, or the first of `id_2`, `id_3`, … that is not taken. */
export function firstUnusedId(id: string, taken: readonly string[]): string {
  let free = id;
  for (let count = 2; taken.includes(free); count += 1) free = withNumberSuffix(id, count);
  return free;
}

/**
 * Whether `firstUnusedId` could have made this ID from the name. If not, somebody chose it, and it must not
 * follow the name.
 */
export function isDerivedId(id: string, name: string, fallback: string): boolean {
  const base = slugify(name, fallback);
  const count = /_(\d{1,3})$/.exec(id)?.[1];
  return id === base || (count !== undefined && id === withNumberSuffix(base, Number(count)));
}
