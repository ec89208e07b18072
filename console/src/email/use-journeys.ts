// The live journeys, as far as they matter to a template: their variables, and the templates that they send.
import type { FieldOption } from "../components/field-picker";
import { allActionPaths } from "../document/actions";
import type { Value } from "../document/nodes";
import { isMap, textOf, valueAt } from "../document/values";
import { journeyTitle } from "../format/states";
import { Journeys, call, useApiQuery } from "../api";

/** Each journey takes a call, so only this many are read. */
const MAX_JOURNEYS = 50;

/** A list that `map` has reshaped has only the fields that it copies. */
function toField(name: string, variable: Value): FieldOption {
  const copied = textOf(valueAt(variable, ["from"])).matchAll(/"(\w+)": (?:has\()?item\.((?:\w+\.)*\1)\b/g);
  const items = [...copied].map(([, , path = ""]) => ({ expression: path }));
  return { expression: `vars.${name}`, ...(items.length > 0 && { items }) };
}

async function readJourneys(workspace: string, signal: AbortSignal) {
  const { journeys } = await call(Journeys.method.list, { workspace }, signal);
  const all = journeys.slice(0, MAX_JOURNEYS).map(async (journey) => {
    const { values } = await call(Journeys.method.get, { workspace, journey: journey.name, values: true }, signal);
    const root = JSON.parse(values || "null") as Value;
    const variables = valueAt(root, ["variables"]);
    return {
      name: journey.name,
      title: journeyTitle(journey),
      fields: Object.entries(isMap(variables) ? variables : {}).map(([name, body]) => toField(name, body)),
      templates: allActionPaths(root).map((path) => textOf(valueAt(root, [...path, "email", "template"]))),
    };
  });
  return Promise.all(all);
}

export const useJourneys = (workspace: string) =>
  useApiQuery(["journeys of templates", workspace], (signal) => readJourneys(workspace, signal), { every: false })
    .data ?? [];
