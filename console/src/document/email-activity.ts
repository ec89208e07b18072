/**
 * What a customer did with one of the journey's own emails. A journey's `happened` cannot select an email, so a variable
 * records the signal, and a condition tests that the variable is set.
 */
import { emailFilter } from "./condition";
import type { Value } from "./nodes";
import { type ValueMap, isMap, textOf, valueAt } from "./values";
import { NO_VALUE } from "./wording/logic";

export interface EmailActivity {
  /** `email.sent`, `email.opened`, `email.clicked` or `email.replied`. */
  signal: string;
  template: string;
}

export const printActivityVariable = ({ signal, template }: EmailActivity): ValueMap => ({
  from: `${emailFilter("template", template)} ? true : ${NO_VALUE}`,
  on: signal,
});

/** The variables that record an activity, by name. */
export function readEmailActivities(root: Value | undefined): Map<string, EmailActivity> {
  const variables = valueAt(root, ["variables"]);
  const entries = Object.entries(isMap(variables) ? variables : {}).flatMap(([name, body]) => {
    const verb = /^(sent|opened|clicked|replied)__/.exec(name)?.[1];
    // After a test, it names the version that was kept, and then the others.
    const from = textOf(valueAt(body, ["from"])).replace(/ in \[("[\w.-]+")(?:, "[\w.-]+")+\]/, " == $1");
    const activity = { signal: `email.${verb}`, template: /"(.+)"/.exec(from)?.[1] ?? "" };
    const isActivity = valueAt(body, ["on"]) === activity.signal && from === printActivityVariable(activity)["from"];
    return isActivity ? [[name, activity] as const] : [];
  });
  return new Map(entries);
}
