// The inputs of the card editor that choose among a workspace's activities and variables.
import type { ReactNode } from "react";
import { fieldExpression, useCatalogue } from "../../../api/catalogue";
import type { Card } from "../../../api/dashboards";
import { usePathDefinitions, usePathReports } from "../../../api/paths";
import { Chip, SelectField } from "../../../components";
import { freeId, slug } from "../../../document/ids";
import type { Names } from "../names";
import { useNames } from "../use-names";
import style from "./analytics.module.css";
import { axisGroups } from "./cards";
import { sourceOf } from "./places";

export interface Variable {
  name: string;
  label: string;
  /** The expression that defines it, unless the path definition does. */
  from?: string;
}

/** What a card's data source offers. */
export interface Known {
  activities: readonly string[];
  names: Names;
  variables: readonly Variable[];
}

export interface FormProps {
  card: Card;
  known: Known;
  change: (next: Partial<Card>) => void;
}

/** The variables of the card and its path definition, followed by the fields of the signals received so far. */
function useVariables(workspace: string, card: Card): Variable[] {
  const definitions = usePathDefinitions(workspace).data?.definitions ?? [];
  const catalogue = useCatalogue(workspace).data;
  const defined = definitions.find(({ name }) => name === card.paths)?.variables ?? [];
  const variables: Variable[] = [
    ...defined.filter((name) => card.variables?.[name] === undefined).map((name) => ({ name, label: name })),
    ...Object.entries(card.variables ?? {}).map(([name, from]) => ({ name, label: name, from })),
  ];
  const data = (catalogue?.types ?? []).flatMap((type) => type.data);
  const fields = [
    ...data.map((field) => ({ ...field, root: "signal.data", what: "signal field" })),
    ...(catalogue?.attributes ?? []).map((field) => ({ ...field, root: "signal.attributes", what: "attribute" })),
  ];
  for (const { path, kind, root, what } of fields) {
    const from = fieldExpression("signal.data", path).replace("signal.data", root);
    if (kind === "object" || kind === "list" || variables.some((one) => one.from === from)) continue;
    const taken = variables.map(({ name }) => name);
    const name = freeId(slug(path, "field"), taken);
    variables.push({ name, label: `${path} (${what})`, from });
  }
  return variables;
}

export function useKnown(workspace: string, card: Card): Known {
  const place = { page: "paths", workspace, ...sourceOf(card) } as const;
  const counts = usePathReports(place, ["activities"], {}, { every: false }).data?.reports.activities ?? {};
  const activities = Object.keys(counts).toSorted((a, b) => (counts[b]?.cases ?? 0) - (counts[a]?.cases ?? 0));
  return { activities, names: useNames(place, activities), variables: useVariables(workspace, card) };
}

export const optionsOf = (options: readonly (readonly [value: string, label: string])[]) =>
  options.map(([value, label]) => (
    <option key={value} value={value}>
      {label}
    </option>
  ));

interface PickProps {
  label: string;
  hint?: ReactNode;
  known: Known;
}

/** A select that hands over an activity and then resets itself. */
export function AddActivity({
  known,
  prompt,
  add,
  ...field
}: PickProps & { prompt: string; add: (name: string) => void }) {
  return (
    <SelectField {...field} value="" onChange={({ target }) => target.value !== "" && add(target.value)}>
      <option value="">{prompt}</option>
      {optionsOf(known.activities.map((name) => [name, known.names.title(name)]))}
    </SelectField>
  );
}

interface ActivitiesProps extends PickProps {
  /** What no choice means. */
  none: string;
  value: readonly string[] | undefined;
  set: (names: string[]) => void;
}

export function Activities({ none, value = [], set, ...field }: ActivitiesProps) {
  const { title } = field.known.names;
  return (
    <div className={style.picked}>
      <AddActivity
        {...field}
        prompt={value.length === 0 ? none : "Add another…"}
        add={(name) => set([...new Set([...value, name])])}
      />
      {value.length > 0 && (
        <ul>
          {value.map((name) => (
            <li key={name}>
              <Chip description={title(name)} remove={() => set(value.filter((other) => other !== name))}>
                {title(name)}
              </Chip>
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}

interface VariableProps extends PickProps {
  /** What no choice means. */
  none: string;
  value: string | undefined;
  set: (name: string | undefined) => void;
}

export const VariableField = ({ known, none, value = "", set, ...field }: VariableProps) => (
  <SelectField {...field} value={value} onChange={({ target }) => set(target.value || undefined)}>
    <option value="">{none}</option>
    {optionsOf(known.variables.map((one) => [one.name, one.label]))}
  </SelectField>
);

/** The groups of axes that `allows` accepts. */
export function allowedAxes(variables: readonly Variable[], allows: (axis: string) => boolean) {
  const own = variables.map(({ name, label }) => [`vars.${name}`, label] as const);
  return [...axisGroups, ["Variables", own] as const]
    .map(([group, axes]) => [group, axes.filter(([axis]) => allows(axis))] as const)
    .filter(([, axes]) => axes.length > 0);
}

export function AxisOptions({
  variables,
  allows,
}: {
  variables: readonly Variable[];
  allows: (axis: string) => boolean;
}) {
  return allowedAxes(variables, allows).map(([group, axes]) => (
    <optgroup key={group} label={group}>
      {optionsOf(axes)}
    </optgroup>
  ));
}
