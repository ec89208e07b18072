// Names that the forms and the code editor suggest, and the IDs that a new journey must not use.
import { useMemo } from "react";
import { type Journey, type Value, isMap, textOf, valueAt } from "../../document";
import { allActionPaths, kindOf } from "../../document/actions";
import type { Known as KnownInCode } from "../../document/complete";
import { Journeys, useRead } from "../../wire";
import { Templates } from "../../wire/templates";

export interface Known extends KnownInCode {
  templates: readonly { name: string; subject: string }[];
  /** Fields for conditions, such as `customer.email`. */
  fields: readonly string[];
}

const emailSignals = ["email.sent", "email.opened", "email.clicked", "email.bounced", "email.unsubscribed"];
const builtInFields = ["customer.id", "customer.email", "customer.name", "execution.visits", "signal.source"];
const unique = (names: readonly string[]) => [...new Set(names)].toSorted();

/** The fields in which awaited actions leave their results. */
function resultFields(value: Value): string[] {
  return allActionPaths(value).flatMap((path) => {
    const kind = kindOf(valueAt(value, path));
    const awaited = kind && valueAt(value, [...path, kind, "await"]);
    if (!awaited) return [];
    const name = `action.${awaited === true ? kind : textOf(awaited)}`;
    return kind === "task" || kind === "call" ? [`${name}.status`, `${name}.result`] : [`${name}.status`];
  });
}

export function useKnown(workspace: string, journey: Journey | undefined, value: Value): Known {
  const endpoints = useRead(Journeys.method.listEndpoints, { workspace }, { every: 30_000 }).data?.endpoints;
  const templates = useRead(Templates.method.list, { workspace }, { every: 30_000 }).data?.templates;
  return useMemo(() => {
    const { entry = [], exit = [], stages = [] } = journey ?? {};
    const declared = valueAt(value, ["variables"]);
    const variables = isMap(declared) ? Object.keys(declared) : [];
    const mentioned = JSON.stringify(value).match(/\b(?:customer|signal\.data)(?:\.[A-Za-z_]\w*\b(?!\())+/g) ?? [];
    const named = [...entry, ...exit, ...stages.flatMap((s) => s.ways)].flatMap((rule) => rule.signals);
    return {
      stages,
      variables,
      endpoints: endpoints?.map(({ name }) => name) ?? [],
      templates: templates ?? [],
      signals: unique([...named, ...emailSignals]).filter((type) => type !== ""),
      fields: unique([
        ...builtInFields,
        ...mentioned,
        ...variables.map((name) => `vars.${name}`),
        ...resultFields(value),
      ]),
    };
  }, [journey, value, endpoints, templates]);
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
