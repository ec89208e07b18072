// Writes the variables behind conditions such as "clicked the email “Plant guide”", and removes them with their conditions.
import { type Journey, type Value, humaniseId, parsePlainValue, textOf, valueAt } from "../../../document";
import { emailFilter, emailVerbs } from "../../../document/condition";
import { type EmailActivity, printActivityVariable, readEmailActivities } from "../../../document/email-activity";
import type { ValidationFinding } from "../checks";
import { type Edit, combineEdits, planJourneyEdit, setOrRemove } from "../edits";
import { MAX_NAME_LENGTH, shortHash } from "./kept-fields";
import { listEmailPaths, templateAt } from "./sync";

const ROW_PATTERN = /\bhappened\("(email\.\w+)", signal\.data\.template == "([\w.-]+)"\)/g;

function variableName({ signal, template }: EmailActivity): string {
  const prefix = `${signal.slice("email.".length)}__`;
  if (/^[a-z\d_]+$/.test(template) && prefix.length + template.length <= MAX_NAME_LENGTH) return prefix + template;

  const hash = shortHash(template);
  const start = template.toLowerCase().replaceAll(/\W/g, "_");
  return `${(prefix + start).slice(0, MAX_NAME_LENGTH - hash.length - 1)}_${hash}`;
}

const sentTemplates = (root: Value) =>
  listEmailPaths(root)
    .map((email) => templateAt(root, email))
    .filter((template) => /^[\w.-]+$/.test(template));

/** The templates that the journey sends, and those that its conditions still ask about. */
export const listTestableTemplates = (root: Value): string[] => [
  ...new Set([...sentTemplates(root), ...[...readEmailActivities(root).values()].map(({ template }) => template)]),
];

/** Turns each test of an activity's variable into the row that an audience would have. */
export function withActivityRows(condition: string, root: Value): string {
  const activities = readEmailActivities(root);
  return condition.replaceAll(/\bhas\(vars\.(\w+)\)/g, (test, name: string) => {
    const activity = activities.get(name);
    return activity ? `happened("${activity.signal}", ${emailFilter("template", activity.template)})` : test;
  });
}

/** The reverse of `withActivityRows`. */
export const withoutActivityRows = (rows: string) =>
  rows.replaceAll(
    ROW_PATTERN,
    (_, signal: string, template: string) => `has(vars.${variableName({ signal, template })})`,
  );

const reads = (text: string, name: string) => new RegExp(String.raw`\bvars\.${name}\b`).test(text);

/** Wraps any edit. An activity that it starts to test is recorded, and one whose last test it removes is dropped. */
export const withEmailActivityKept =
  (edit: Edit): Edit =>
  (text) => {
    const updateVariables: Edit = (now) => {
      if (!/\b(?:sent|opened|clicked|replied)__/.test(now)) return { changes: [] };

      const update = planJourneyEdit((_, root) => {
        const added = listTestableTemplates(root)
          .flatMap((template) => [...emailVerbs.keys()].map((signal) => ({ signal, template })))
          .map((activity) => ({ activity, name: variableName(activity) }))
          .filter(({ name }) => reads(now, name) && valueAt(root, ["variables", name]) === undefined)
          .map(({ activity, name }) => setOrRemove(["variables", name], printActivityVariable(activity)));
        const dropped = [...readEmailActivities(parsePlainValue(text)).keys()]
          .filter((name) => reads(text, name) && !reads(now, name))
          .map((name) => setOrRemove(["variables", name], undefined));
        return combineEdits(...added, ...dropped);
      });
      return update(now);
    };
    const gesture = edit(text);
    return gesture.changes.length === 0 ? gesture : combineEdits(() => gesture, updateVariables)(text);
  };

/** Warns about a condition whose email was deleted, or replaced with another template. */
export function checkEmailActivity(journey: Journey, root: Value): ValidationFinding[] {
  const sent = sentTemplates(root);
  const conditions = journey.stages.flatMap(({ ways }) => ways).map(({ path }) => [...path, "when"]);
  return [...readEmailActivities(root)]
    .filter(([, { template }]) => !sent.includes(template))
    .flatMap(([name, { template }]) => {
      const message = `This asks about the email “${humaniseId(template)}”, which no step sends.`;
      const readers = conditions.filter((path) => reads(textOf(valueAt(root, path)), name));
      return readers.map((path) => ({ path, message, warning: true, blank: false }));
    });
}
