// Names that the forms and the code editor suggest, and the IDs that a new journey must not use.
import { useMemo } from "react";
import { type Journey, type Value, textOf, toStringList, valueAt } from "../../document";
import { allActionPaths, actionKindOf } from "../../document/actions";
import type { KnownNames } from "../../document/complete";
import { listTriggerSignals } from "../../document/model";
import { type EndpointOperation, Journeys, useRead } from "../../api";
import { useCatalogue } from "../../api/signals/catalogue";
import { useTagSuggestions } from "../../api/customers/tags";
import { Integrations } from "../../api/integrations/integrations";
import { Templates } from "../../api/messaging/templates";
import { unsavedStarterEmails } from "./starters/unsaved-emails";
import { toKnownSignals } from "./known-signals";
import type { FieldsBySignal } from "./signal-data/received";
import { readOwnVariables, readVariables } from "./variable-signals";
import { emailSignalTitles } from "../../document/wording/signals";
import { useTopics } from "../../api/messaging/topics";

export interface WorkspaceVocabulary extends KnownNames {
  templates: readonly { name: string; subject: string }[];
  /** The ID and title of each topic in the contact policy. */
  topics?: readonly (readonly [string, string])[];
  /** Tags to suggest. */
  tags?: readonly string[];
  operations: readonly EndpointOperation[];
  /** Fields for conditions and messages, such as `customer.email`. */
  fields: readonly string[];
  /** The properties that each signal type has arrived with, such as `signal.data.total`. */
  properties: ReadonlyMap<string, readonly string[]>;
  /** The same properties with their kinds and examples, and the fields of lists' items. */
  received: FieldsBySignal;
  /** Values to suggest for a field: an example from the catalogue, or the outcomes of a task. */
  values: ReadonlyMap<string, readonly string[]>;
}

const builtInFields = ["execution.visits", "signal.source"];
const sortedUnique = (names: readonly string[]) => [...new Set(names)].toSorted();

/** The fields in which awaited actions leave their results, each with its possible values. */
function actionResultFields(value: Value): [string, string[]][] {
  return allActionPaths(value).flatMap((path) => {
    const kind = actionKindOf(valueAt(value, path));
    const awaited = kind && valueAt(value, [...path, kind, "await"]);
    if (!awaited) return [];
    const name = `action.${awaited === true ? kind : textOf(awaited)}`;
    const fields: [string, string[]][] = [[`${name}.status`, ["done", "failed"]]];
    if (kind === "task" || kind === "call")
      fields.push([`${name}.result`, toStringList(valueAt(value, [...path, kind, "outcomes"]))]);
    if (kind === "task") fields.push([`${name}.notes`, []]);
    return fields;
  });
}

export function useWorkspaceVocabulary(
  workspace: string,
  journey: Journey | undefined,
  value: Value,
  editedSubjects: ReadonlyMap<string, string>,
): WorkspaceVocabulary {
  const { endpoints, operations } = useRead(Journeys.method.listEndpoints, { workspace }, { every: 30_000 }).data ?? {};
  const integrations = useRead(Integrations.method.list, { workspace }, { every: 30_000 }).data?.integrations;
  const templates = useRead(Templates.method.list, { workspace }, { every: 30_000 }).data?.templates;
  const topics = useTopics(workspace);
  const tags = useTagSuggestions(workspace);
  const catalogue = useCatalogue(workspace).data;
  const received = useMemo(() => toKnownSignals(catalogue, integrations), [catalogue, integrations]);
  return useMemo(() => {
    const stages = journey?.stages ?? [];
    const variables = readVariables(value).map(({ name }) => name);
    const mentioned = JSON.stringify(value).match(/\b(?:customer|signal\.data)(?:\.[A-Za-z_]\w*\b(?!\())+/g) ?? [];
    const named = journey ? listTriggerSignals(journey) : [];
    const values = new Map([...received.examples, ...actionResultFields(value)]);
    const withEditedSubject = ({ name, subject }: { name: string; subject: string }) => ({
      name,
      subject: editedSubjects.get(name) ?? subject,
    });
    return {
      stages,
      variables,
      endpoints: endpoints?.map(({ name }) => name) ?? [],
      operations: operations ?? [],
      topics,
      tags,
      templates: templates
        ? [
            ...templates.filter(({ isLayout, language }) => !isLayout && !language),
            ...unsavedStarterEmails(value, templates),
          ].map(withEditedSubject)
        : [],
      signals: sortedUnique([...named, ...received.properties.keys(), ...emailSignalTitles.keys()]).filter(
        (type) => type !== "",
      ),
      fields: sortedUnique([
        ...builtInFields,
        ...mentioned,
        ...readOwnVariables(value).map(({ name }) => `vars.${name}`),
        ...values.keys(),
      ]),
      properties: received.properties,
      received: received.fieldsBySignal,
      values,
    };
  }, [journey, value, editedSubjects, endpoints, operations, templates, topics, tags, received]);
}

/** The IDs of all journeys and of all drafts but this one. Undefined for a published journey, whose ID is fixed. */
export function useTakenIds(workspace: string, isNew: boolean, draft: string | undefined): string[] | undefined {
  const options = { when: isNew, every: 15_000 };
  const journeys = useRead(Journeys.method.list, { workspace }, options).data?.journeys;
  const drafts = useRead(Journeys.method.listDrafts, { workspace }, options).data?.drafts;
  return useMemo(() => {
    if (!isNew) return undefined;
    const others = (drafts ?? []).map(({ journey }) => journey).filter((id) => id !== draft);
    return [...(journeys ?? []).map(({ name }) => name), ...others];
  }, [isNew, journeys, drafts, draft]);
}
