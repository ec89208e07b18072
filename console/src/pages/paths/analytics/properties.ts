// The properties that cards can group, filter and sum by, such as `event.amount`.
import { Journeys, useRead } from "../../../api";
import {
  fieldExpression,
  fieldName,
  type SignalField,
  type SignalType,
  useCatalogue,
} from "../../../api/signals/catalogue";
import type { Card } from "../../../api/analytics/dashboards";
import { useJourneys } from "../../../api/journeys/journey";
import { usePathDefinitions } from "../../../api/analytics/paths";
import { isItemProperty } from "../../../api/analytics/items";
import { completeChoices } from "../../../api/analytics/signal-roles";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import { useDeveloperMode } from "../../../components";
import { firstUnusedId, slugify } from "../../../document/ids";
import { journeyTitle } from "../../../format/states";
import { earlierProperty, FIRST_TIME_PROPERTY, hasEmails, isProperty } from "./cards";

export interface PropertyOption {
  value: string;
  label: string;
  group: string;
  /** The expression of a variable that a card must declare in order to use it. */
  from?: string;
  /** Whether menus list it only on request. */
  isRare?: boolean;
}

/** The fields that the events of emails have. */
const emailFields = "journey message broadcast template stage opened clicked unsubscribed bounced".split(" ");

/** The fields with which Sojourn ties a signal about an email to the execution that sent it. */
const isInternalField = (type: string, path: string) =>
  type.startsWith("email.") && ["place", "run", "instance"].includes(path);

/** Whether a field seems to differ in almost every event or customer, so that it makes no useful groups. */
const looksLikeIdentifier = (property: string) => /[._ ](id|uuid|to|email|phone|(first|last)_name)$/i.test(property);

/** A typed name without a prefix is a field of the event. So is `item.sku`, because items' fields come from a chosen list. */
export const parsePropertyInput = (text: string) =>
  isProperty(text) && !isItemProperty(text) ? text : `event.${text}`;

export function propertyLabel(property: string): string {
  const [, kind = "vars", name = property] = /^(\w+)\.(.*)/s.exec(property) ?? [];
  return kind === "vars" ? name : `${name} (${kind})`;
}

const toProperty = (group: string, value: string): PropertyOption => ({
  value,
  label: propertyLabel(value),
  group,
  isRare: looksLikeIdentifier(value),
});

const distinctFieldPaths = (fields: readonly SignalField[]) =>
  [...new Set(fields.filter(({ kind }) => kind !== "object" && kind !== "list").map(({ path }) => path))].toSorted();

/** The splits in the live versions of the workspace's journeys. */
function useSplitProperties(workspace: string): PropertyOption[] {
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const find = useJourneys(
    workspace,
    journeys.map(({ name, liveVersion }) => ({ name, version: liveVersion })),
  );
  return journeys.flatMap((journey) =>
    (find({ name: journey.name, version: journey.liveVersion })?.stages ?? [])
      .filter(({ split }) => split)
      .map(({ split }) => ({
        value: `group.${journey.name}.${split}`,
        label: `${journeyTitle(journey)}: ${split} (group)`,
        group: "Experiment groups",
      })),
  );
}

/** The variables of a journey's live version. */
function useJourneyVariables(workspace: string, journey: string | undefined): string[] {
  const { data } = useRead(
    Journeys.method.get,
    { workspace, journey, values: true },
    { when: journey !== undefined, every: false },
  );
  const { variables } = JSON.parse(data?.values || "{}") as { variables?: object | null };
  return Object.keys(variables ?? {});
}

/** Whether a customer had each type of signal before. Only the type that looks like a purchase is listed at first. */
function useEarlierEventProperties(workspace: string, types: readonly SignalType[]): PropertyOption[] {
  const titles = useSignalTitles(workspace);
  const { purchase } = completeChoices(["purchase"], types, {});
  return types
    .filter(({ lastSeen }) => lastSeen !== undefined)
    .map(({ type }) => ({
      value: earlierProperty(type),
      label: `Had “${titles.of(type)}” before`,
      group: "History",
      isRare: type !== purchase,
    }));
}

/** The properties that any of these cards can use. */
export function useProperties(workspace: string, cards: readonly Card[]): PropertyOption[] {
  const definitions = usePathDefinitions(workspace).data?.definitions ?? [];
  const catalogue = useCatalogue(workspace).data;
  const isDeveloper = useDeveloperMode();
  const fields = distinctFieldPaths(
    (catalogue?.types ?? []).flatMap(({ type, data }) =>
      data.filter(({ path }) => isDeveloper || !isInternalField(type, path)),
    ),
  );
  const ofJourney = useJourneyVariables(workspace, cards.find(({ stages_of }) => stages_of)?.stages_of);
  const variables = cards.flatMap((card) => [
    ...(definitions.find(({ name }) => name === card.paths)?.variables ?? []),
    ...Object.keys(card.variables ?? {}),
  ]);
  const declared = Object.fromEntries(cards.flatMap((card) => Object.entries(card.variables ?? {})));
  const taken = [...variables, ...ofJourney];
  const readsSignals = cards.every(({ paths, stages_of }) => !paths && !stages_of);
  const all = [
    { value: FIRST_TIME_PROPERTY, label: "First time or repeat", group: "History" },
    ...useEarlierEventProperties(workspace, readsSignals ? (catalogue?.types ?? []) : []),
    ...(cards.some(hasEmails) ? emailFields : []).map((name) => toProperty("Email fields", `event.${name}`)),
    ...fields.map((path) => toProperty("Event fields", `event.${fieldName(path)}`)),
    ...distinctFieldPaths(catalogue?.attributes ?? []).map((path) =>
      toProperty("Customer attributes", `customer.${fieldName(path)}`),
    ),
    ...useSplitProperties(workspace),
    ...taken.map((name) => toProperty("Variables", `vars.${name}`)),
  ];
  for (const path of fields) {
    const from = fieldExpression("signal.data", path);
    if (Object.values(declared).includes(from)) continue;
    const name = firstUnusedId(slugify(path, "field"), taken);
    taken.push(name);
    all.push({
      value: `vars.${name}`,
      label: `${fieldName(path)} (latest value)`,
      group: "Latest values",
      from,
      isRare: true,
    });
  }
  return all.filter((one, at) => all.findIndex(({ value }) => value === one.value) === at);
}

/** The properties that work without a declaration in the card. */
export const undeclaredProperties = (properties: readonly PropertyOption[]) =>
  properties.filter(({ from }) => from === undefined);

/** A card's `variables`, with those that the properties in `used` need. */
export function withRequiredVariables(
  card: Card,
  used: readonly (string | undefined)[],
  properties: readonly PropertyOption[],
) {
  const needed = properties.flatMap(({ value, from }) =>
    from && used.includes(value) ? [[value.slice("vars.".length), from] as const] : [],
  );
  return { ...card.variables, ...Object.fromEntries(needed) };
}
