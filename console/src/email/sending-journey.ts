// The draft journey whose email is being edited, from which previews take their examples.
import { createContext } from "react";
import { allActionPaths } from "../document/actions";
import type { Path, Value } from "../document/nodes";
import { isMap, valueAt } from "../document/values";

/** Returns the journey's text, given the template's. Without it, previews use the live journeys that send the template. */
export const SendingJourneyContext = createContext<((templateText: string) => string) | undefined>(undefined);

/** A copy of a draft in which the email at `path` sends `template`. Other empty emails get a stand-in, so that it compiles. */
export function draftSending(journey: Value, path: Path, template: string): Value {
  const copy = structuredClone(journey);
  const edited = valueAt(copy, path);
  for (const action of allActionPaths(copy)) {
    const email = valueAt(copy, [...action, "email"]);
    if (!isMap(email) || (email !== edited && (email["template"] || email["text"] || email["html"]))) continue;

    for (const key of ["subject", "text", "html"]) delete email[key];
    email["template"] = email === edited ? template : "unwritten_email";
  }
  return copy;
}
