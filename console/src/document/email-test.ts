/** The versions of a tested email, which are consecutive actions with the same `ab_test`. */
import type { Path, Value } from "./nodes";
import { textOf, valueAt } from "./values";

/** The paths of all versions of an action's email, or only its own. */
export function emailVersionPaths(root: Value | undefined, action: Path): Path[] {
  const pathAt = (index: number) => [...action.slice(0, -1), index];
  const testAt = (index: number) => textOf(valueAt(root, [...pathAt(index), "email", "ab_test"]));
  let first = Number(action.at(-1));
  const test = testAt(first);
  if (test === "") return [action];

  while (testAt(first - 1) === test) first -= 1;
  const paths: Path[] = [];
  while (testAt(first + paths.length) === test) paths.push(pathAt(first + paths.length));
  return paths;
}

/** A, B and so on; undefined unless the email has other versions. */
export function emailVersionLetter(root: Value | undefined, action: Path): string | undefined {
  const versions = emailVersionPaths(root, action);
  return versions.length > 1 ? "ABCD"[versions.findIndex((path) => path.at(-1) === action.at(-1))] : undefined;
}
