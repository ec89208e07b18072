// A dashboard's filters: the menus above its cards, and their settings.
import { useState } from "react";
import {
  type DashboardFilter,
  type Filter,
  MAX_FILTERS,
  type FilterSelection,
} from "../../../api/analytics/dashboards";
import { Button, IconButton, Menu, TextField } from "../../../components";
import style from "./analytics.module.css";
import { PropertySelect, CustomValueField } from "./choosers";
import type { PropertyOption } from "./properties";
import { useValueTitles, valueTitles } from "./titles";

/** The values that an address chooses, written as `Country=NL`. Filters that the dashboard no longer has are left out. */
export const parseSelections = (filters: readonly Filter[], pairs: readonly string[] = []): FilterSelection[] =>
  filters
    .map(({ title }) => {
      const own = pairs.filter((pair) => pair.startsWith(`${title}=`));
      return { title, values: [...new Set(own)].map((pair) => pair.slice(title.length + 1)) };
    })
    .filter(({ values }) => values.length > 0);

export const formatSelections = (selections: readonly FilterSelection[]) =>
  selections.flatMap(({ title, values }) => values.map((value) => `${title}=${value}`));

interface FilterMenuProps extends FilterSelection {
  /** Absent until the cards have been computed. */
  offered: DashboardFilter | undefined;
  set: (values: string[]) => void;
}

function FilterMenu({ title, values, offered, set }: FilterMenuProps) {
  const [isTyping, setTyping] = useState(false);
  const titleOf = valueTitles(offered?.by, offered?.values ?? [], useValueTitles());
  const valueLabel = (value: string) => titleOf(value) || "Not set";
  const add = (value: string) => set([...new Set([...values, value])]);
  const finishTyping = (text: string) => {
    setTyping(false);
    if (text !== "") add(text);
  };
  if (isTyping) return <CustomValueField label={title} done={finishTyping} />;
  const label = `${title}: ${values.map(valueLabel).join(", ") || "All"}`;
  return (
    <Menu
      label={label}
      items={[
        { label: "All", checked: values.length === 0, run: () => set([]) },
        ...[...new Set([...(offered?.values ?? []), ...values])].map((value) => ({
          label: valueLabel(value),
          checked: values.includes(value),
          run: () => (values.includes(value) ? set(values.filter((other) => other !== value)) : add(value)),
        })),
        offered?.hasMore && { label: "Type another value…", run: () => setTyping(true) },
      ]}
    >
      <span className={style.chosen}>{label}</span>
    </Menu>
  );
}

interface FilterBarProps {
  filters: readonly Filter[];
  selections: readonly FilterSelection[];
  offered: readonly DashboardFilter[];
  select: (selections: FilterSelection[]) => void;
}

export const FilterBar = ({ filters, selections, offered, select }: FilterBarProps) => (
  <div className={style.toolbar} role="group" aria-label="Filters">
    {filters.map(({ title, by }) => (
      <FilterMenu
        key={title}
        title={title}
        values={selections.find((one) => one.title === title)?.values ?? []}
        offered={offered.find((one) => one.title === title && one.by === by)}
        set={(values) => select([...selections.filter((one) => one.title !== title), { title, values }])}
      />
    ))}
    {selections.length > 0 && (
      <Button look="quiet" onClick={() => select([])}>
        Clear filters
      </Button>
    )}
  </div>
);

/** Why the title of a filter cannot be saved. */
export function titleProblem({ title }: Filter, at: number, all: readonly Filter[]): string | undefined {
  if (title.trim() === "") return "Enter a title.";
  if (title.includes("=")) return "A title cannot contain =.";
  return all.slice(0, at).some((other) => other.title.trim() === title.trim())
    ? "Another filter has this title."
    : undefined;
}

/** `event.billing_country` becomes "Billing country". */
function suggestedTitle(property: string): string {
  const name = property.slice(property.lastIndexOf(".") + 1).replaceAll(/[_=]/g, " ");
  return name.charAt(0).toUpperCase() + name.slice(1);
}

interface FilterFieldsProps {
  properties: readonly PropertyOption[];
  filters: readonly Filter[];
  set: (filters: Filter[]) => void;
}

export const FilterFields = ({ properties, filters, set }: FilterFieldsProps) => (
  <>
    {[...filters.entries()].map(([at, filter]) => (
      <fieldset key={at} className={style.condition} aria-label={`Filter ${at + 1}`}>
        <div className={style.fields}>
          <TextField
            label="Filter title"
            maxLength={100}
            error={titleProblem(filter, at, filters)}
            value={filter.title}
            onChange={({ target }) => set(filters.with(at, { ...filter, title: target.value }))}
          />
          <PropertySelect
            label="Property"
            value={filter.by}
            set={(by) => by && set(filters.with(at, { ...filter, by }))}
            options={properties}
          />
        </div>
        <IconButton
          small
          icon="close"
          label={`Remove filter ${filter.title}`}
          onClick={() => set(filters.toSpliced(at, 1))}
        />
      </fieldset>
    ))}
    {filters.length < MAX_FILTERS && (
      <PropertySelect
        label="Add a filter"
        none="Choose a property…"
        hint="A filter is a menu above the cards, and applies to all of them."
        value={undefined}
        set={(by) => by && set([...filters, { title: suggestedTitle(by), by }])}
        options={properties}
      />
    )}
  </>
);
