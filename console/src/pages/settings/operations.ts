// The names of audited operations in words, and back again for the filter, which the server applies to the names.
import { humaniseId } from "../../format/states";

const termReplacements = [
  ["put", "save"],
  ["hooks", "webhooks"],
  ["executions", "records"],
] as const;

/** `Templates.PutContactPolicy` as "Templates: save contact policy". */
export const operationTitle = (operation: string) =>
  humaniseId(
    operation
      .replaceAll(/([a-z])([A-Z])/g, "$1 $2")
      .toLowerCase()
      .replace(".", ": ")
      .replaceAll(/\w+/g, (word) => termReplacements.find(([name]) => name === word)?.[1] ?? word),
  );

/** Turns words from a title into the part of the name that they stand for. A name stays as it is. */
export const operationFilter = (typed: string) =>
  typed
    .replaceAll(/\w+/g, (word) => {
      const lower = word.toLowerCase();
      return termReplacements.find(([, title]) => title === lower || title === `${lower}s`)?.[0] ?? word;
    })
    .replace(":", ".")
    .replaceAll(" ", "");
