/** The emails that a journey can send. */
import { allActionPaths } from "./actions";
import type { Value } from "./nodes";
import { isMap, textOf, valueAt, type ValueMap } from "./values";

/** An `email` action. Keys that it lacks are empty. */
export interface JourneyEmail {
  template: string;
  subject: string;
  text: string;
  html: string;
  /** The variables whose values are known before it is sent. */
  vars: ValueMap;
  /** Set if it goes to a colleague, who needs no unsubscribe link. */
  isForStaff?: boolean;
}

export const isComputed = (value: Value) => /\{[{%]/.test(textOf(value));

const entriesAt = (root: Value | undefined, key: string) => {
  const found = valueAt(root, [key]);
  return isMap(found) ? Object.entries(found) : [];
};

function variablesFromSignal(journey: Value, data: Value) {
  return entriesAt(journey, "variables").flatMap(([name, variable]) => {
    const path = /^signal\.data\.([\w.]+)$/.exec(textOf(valueAt(variable, ["from"])))?.[1];
    const value = path === undefined ? undefined : valueAt(data, path.split("."));
    return value === undefined ? [] : [[name, value] as const];
  });
}

/** In the journey's order, without repeats. `entryData` is the data of the signal that starts it. */
export function journeyEmails(journey: Value, entryData: Value = null): JourneyEmail[] {
  const variables = variablesFromSignal(journey, entryData);
  const actions = allActionPaths(journey).map((path) => valueAt(journey, [...path, "email"]));
  const emails = actions.filter(isMap).map((action): JourneyEmail => {
    const given = new Map<string, Value>([...variables, ...entriesAt(action, "with")]);
    return {
      template: textOf(action["template"]),
      subject: textOf(action["subject"]),
      text: textOf(action["text"]),
      html: textOf(action["html"]),
      vars: Object.fromEntries([...given].filter(([, value]) => !isComputed(value))),
      ...((action["to"] === "owner" || action["internal"] === true) && { isForStaff: true }),
    };
  });
  return [...new Map(emails.map((email) => [JSON.stringify(email), email])).values()];
}
