// The inputs of the card editor that choose among a workspace's activities and properties.
import type { ReactNode } from "react";
import type { Card } from "../../../api/analytics/dashboards";
import { usePathReports } from "../../../api/analytics/paths";
import { Chip, SelectField } from "../../../components";
import type { ActivityNames } from "../names";
import { useActivityNames } from "../use-names";
import style from "./analytics.module.css";
import { axisGroups, isHistoryProperty, measuredProperty, axisVariable } from "./cards";
import { PropertySelect, type SelectOption, type SelectProps } from "./choosers";
import { cardSourceParams } from "./places";
import { type PropertyOption, useProperties } from "./properties";

/** What a card's data source offers. */
export interface SourceVocabulary {
  workspace: string;
  activities: readonly string[];
  names: ActivityNames;
  properties: readonly PropertyOption[];
}

export interface FormProps {
  card: Card;
  known: SourceVocabulary;
  change: (next: Partial<Card>) => void;
}

export function useSourceVocabulary(workspace: string, card: Card): SourceVocabulary {
  const place = { page: "paths", workspace, ...cardSourceParams(card) } as const;
  const counts = usePathReports(place, ["activities"], {}, { every: false }).data?.reports.activities ?? {};
  const activities = Object.keys(counts).toSorted((a, b) => (counts[b]?.cases ?? 0) - (counts[a]?.cases ?? 0));
  return {
    workspace,
    activities,
    names: useActivityNames(place, activities),
    properties: useProperties(workspace, [card]),
  };
}

export const toOptions = (options: readonly (readonly [value: string, label: string])[]) =>
  options.map(([value, label]) => (
    <option key={value} value={value}>
      {label}
    </option>
  ));

interface ActivityPickerProps {
  label: string;
  hint?: ReactNode;
  known: SourceVocabulary;
}

/** A select that hands over an activity and then resets itself. */
export function AddActivitySelect({
  known,
  prompt,
  add,
  ...field
}: ActivityPickerProps & { prompt: string; add: (name: string) => void }) {
  return (
    <SelectField {...field} value="" onChange={({ target }) => target.value !== "" && add(target.value)}>
      <option value="">{prompt}</option>
      {toOptions(known.activities.map((name) => [name, known.names.title(name)]))}
    </SelectField>
  );
}

interface ActivitiesFieldProps extends ActivityPickerProps {
  /** The label shown when nothing is selected. */
  none: string;
  value: readonly string[] | undefined;
  set: (names: string[]) => void;
}

export function ActivitiesField({ none, value = [], set, ...field }: ActivitiesFieldProps) {
  const { title } = field.known.names;
  return (
    <div className={style.picked}>
      <AddActivitySelect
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

interface AmountFieldProps extends Omit<SelectProps, "options"> {
  known: Pick<SourceVocabulary, "properties">;
}

/** Chooses a card's `variable`, in which a variable is written without `vars.`. */
export const AmountField = ({ known, value, set, ...select }: AmountFieldProps) => (
  <PropertySelect
    {...select}
    value={measuredProperty(value)}
    set={(next) => set(axisVariable(next) ?? next)}
    options={known.properties.filter((one) => !one.value.startsWith("group.") && !isHistoryProperty(one.value))}
  />
);

const commonAxes = new Set(["day", "week", "month", "begun_week", "activity", "version"]);

/** The axes and properties that `allows` accepts. */
export const axisOptions = (properties: readonly PropertyOption[], allows: (axis: string) => boolean): SelectOption[] =>
  [
    ...axisGroups.flatMap(([group, axes]) =>
      axes.map(([value, label]) => ({ value, label, group, isRare: !commonAxes.has(value) })),
    ),
    ...properties,
  ].filter(({ value }) => allows(value));

const timeWindowOptions = [
  ["1h", "1 hour"],
  ["1d", "1 day"],
  ["3d", "3 days"],
  ["7d", "7 days"],
  ["14d", "14 days"],
  ["30d", "30 days"],
  ["60d", "60 days"],
  ["90d", "90 days"],
  ["365d", "365 days"],
] as const;

interface TimeWindowFieldProps {
  label: string;
  /** The label shown when nothing is selected. */
  none?: string;
  value: string | null | undefined;
  set: (window?: string) => void;
}

export function TimeWindowField(props: TimeWindowFieldProps) {
  const value = props.value ?? "";
  return (
    <SelectField label={props.label} value={value} onChange={({ target }) => props.set(target.value || undefined)}>
      <option value="">{props.none ?? "No limit"}</option>
      {toOptions(timeWindowOptions)}
      {value !== "" && !timeWindowOptions.some(([window]) => window === value) && <option>{value}</option>}
    </SelectField>
  );
}
