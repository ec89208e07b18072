// Names a new template after its subject, so that lists and pickers show something that its author recognises.
import { firstUnusedId, slugify } from "../document/ids";

/** Short enough that `slugify` has cut nothing, and that a suffix such as `_2` fits. */
const MAX_NAME_LENGTH = 30;

/** Leaves out the subject's fields, and cuts it after a whole word. */
export function nameFromSubject(subject: string, taken: readonly string[]): string {
  const words = subject.replaceAll(/\{\{.*?\}\}|\{%.*?%\}/gs, " ").split(/\s+/);
  const slugOf = (count: number) => slugify(words.slice(0, count).join(" "), "email");
  const longest = words.map((_, index) => slugOf(index + 1)).findLast((slug) => slug.length <= MAX_NAME_LENGTH);
  return firstUnusedId(longest ?? slugOf(1), taken);
}
