// The record list's filter bar, and what the list shows when nothing matches.
import { useMemo, useState } from "react";
import { type Filter, type FilterKey, Link, type WorkspaceRoute, withoutValue, withValue } from "../../routing";
import { Button, buttonClass, Chip, EmptyState, Menu } from "../../components";
import { pluralise } from "../../format/numbers";
import { journeyTitle, humaniseId } from "../../format/states";
import { Journeys, statusLabel, statusesByKeyword, useCount, useRead } from "../../api";
import { useAudienceOptions } from "../../api/audiences/audience-list";
import { useJourneys } from "../../api/journeys/journey";
import style from "./executions.module.css";
import { PeriodForm, periodLabel } from "./periods";

const filterTitles: Partial<Record<FilterKey, string>> = {
  visited: "Earlier stage",
  entered: "Time in stage",
  ended: "Exited",
  due: "Deadline",
};

export const flagKeys: readonly FilterKey[] = ["incident", "overdue", "stalled"];

/** The filter keys that the form offers, each with its possible values. */
export function useFilterOptions(workspace: string, filter: Filter) {
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys;
  const name = filter.journey?.length === 1 ? filter.journey[0] : undefined;
  const versions = useMemo(() => {
    const found = journeys?.find((journey) => journey.name === name);
    return found ? [{ name: found.name, version: found.liveVersion }] : [];
  }, [journeys, name]);
  const textOf = useJourneys(workspace, versions);
  const stages = (versions[0] && textOf(versions[0])?.stages) ?? [];
  const outcomes = [...new Set(stages.flatMap((stage) => stage.end ?? []))];
  const applications = [...new Set(stages.flatMap((stage) => stage.application ?? []))];
  const audiences = useAudienceOptions(workspace);
  const offers: [FilterKey, (readonly [string, string])[]][] = [
    ["journey", (journeys ?? []).map((journey) => [journey.name, journeyTitle(journey)])],
    ["stage", stages.map((stage) => [stage.name, stage.title])],
    ["application", applications.map((application) => [application, application])],
    ["visited", stages.map((stage) => [stage.name, `has been in ${stage.title}`])],
    ["status", Object.keys(statusesByKeyword).map((word) => [word, humaniseId(statusLabel(word))])],
    ["outcome", outcomes.map((outcome) => [outcome, humaniseId(outcome)])],
    ["audience", audiences],
    ["incident", [["yes", "with an incident"]]],
    ["overdue", [["yes", "overdue"]]],
    ["stalled", [["yes", "stalled"]]],
    [
      "started",
      [
        ["today", "started today"],
        ["7d", "started in the last 7 days"],
        ["30d", "started in the last 30 days"],
      ],
    ],
    [
      "entered",
      [
        ["1d", "in stage for under a day"],
        ["7d", "in stage for under a week"],
      ],
    ],
    [
      "ended",
      [
        ["today", "exited today"],
        ["7d", "exited in the last 7 days"],
        ["30d", "exited in the last 30 days"],
      ],
    ],
    [
      "due",
      [
        ["1d", "due within a day"],
        ["7d", "due within a week"],
      ],
    ],
  ];
  const titles = new Map(
    offers.flatMap(([key, values]) => values.map(([value, words]) => [`${key} ${value}`, words] as const)),
  );
  return {
    offers: offers.filter(([, values]) => values.length > 0),
    titleFor: (key: FilterKey, value: string) => {
      const [from, to] = value.split(":").map((stage) => titles.get(`stage ${stage}`) ?? stage);
      return key === "moved" && to
        ? `${from} to ${to}`
        : (titles.get(`${key} ${value}`) ?? periodLabel(key, value) ?? value);
    },
  };
}

/** An input for a filter condition in the journey expression language. */
function ConditionInput({ add, close }: { add: (text: string) => void; close: () => void }) {
  const [text, setText] = useState("");
  return (
    <form
      className={style.condition}
      onSubmit={(event) => {
        event.preventDefault();
        if (text.trim() !== "") add(text.trim());
      }}
    >
      <input
        // The user has just opened this input, so it should take the focus.
        // oxlint-disable-next-line jsx-a11y/no-autofocus
        autoFocus
        aria-label="Condition"
        placeholder={'vars.amount > 1000 && customer.country == "NL"'}
        autoComplete="off"
        spellCheck={false}
        value={text}
        onChange={(event) => setText(event.target.value)}
        onKeyDown={(event) => event.key === "Escape" && close()}
      />
      <Button small type="submit" disabled={text.trim() === ""}>
        Add condition
      </Button>
    </form>
  );
}

export interface FilterChip {
  key: FilterKey;
  value: string;
  words: string;
}

export type ExecutionsRoute = Extract<WorkspaceRoute, { page: "executions" }>;

export function ExecutionFilters({
  place,
  chips,
  show,
}: {
  place: ExecutionsRoute;
  chips: FilterChip[];
  show: (filter: Filter) => void;
}) {
  const { filter, workspace, rest = [] } = place;
  const { offers } = useFilterOptions(workspace, filter);
  const [writing, setWriting] = useState<"where" | "period">();
  const close = () => setWriting(undefined);
  const add = (key: FilterKey, value: string) => {
    close();
    show(withValue(filter, key, value));
  };
  return (
    <div className={style.filters}>
      {chips.map(({ key, value, words }) => (
        <Chip key={`${key} ${value}`} description={words} remove={() => show(withoutValue(filter, key, value))}>
          {!flagKeys.includes(key) && <i>{key}: </i>}
          {words}
        </Chip>
      ))}
      {rest.map(([key, value]) => (
        <Chip key={`${key} ${value}`}>
          <i>
            {key}: {value} (unknown filter, ignored)
          </i>
        </Chip>
      ))}
      <Menu
        label="Add a filter"
        icon="plus"
        small
        items={[
          { label: "Period…", run: () => setWriting("period") },
          { label: "Condition…", run: () => setWriting("where") },
          ...offers.flatMap(([key, values]) =>
            values.map(([value, label]) => ({
              label,
              group: filterTitles[key] ?? humaniseId(key),
              run: () => add(key, value),
            })),
          ),
        ]}
      >
        Filter
      </Menu>
      {writing === "where" && <ConditionInput close={close} add={(text) => add("where", text)} />}
      {writing === "period" && <PeriodForm close={close} add={add} />}
    </div>
  );
}

/** Offers to remove one part of the filter, and shows how many records would match without it. */
function RemoveFilterSuggestion({
  workspace,
  filter,
  chip,
  show,
}: {
  workspace: string;
  filter: Filter;
  chip: FilterChip;
  show: () => void;
}) {
  const { data } = useCount(workspace, withoutValue(filter, chip.key, chip.value));
  return (
    <li>
      <Button small onClick={show}>
        Remove filter: {chip.words}
      </Button>
      {data && <span>{pluralise(data.count, "record")}</span>}
    </li>
  );
}

export function NoMatches({
  place,
  chips,
  show,
}: {
  place: ExecutionsRoute;
  chips: FilterChip[];
  show: (filter: Filter) => void;
}) {
  const { workspace, filter } = place;
  const all = useCount(workspace, {}, { when: chips.length > 0 }).data;
  if (chips.length === 0) {
    return (
      <EmptyState
        icon="executions"
        title="No records yet"
        action={
          <Link to={{ page: "signals" }} className={buttonClass({ look: "primary" })}>
            Add a test customer
          </Link>
        }
      >
        A record is created when a signal matches a journey’s entry trigger.
      </EmptyState>
    );
  }
  return (
    <EmptyState
      title={all ? `0 of ${pluralise(all.count, "record")}` : "No matching records"}
      action={
        <ul className={style.without}>
          {chips.map((chip) => (
            <RemoveFilterSuggestion
              key={`${chip.key} ${chip.value}`}
              workspace={workspace}
              filter={filter}
              chip={chip}
              show={() => show(withoutValue(filter, chip.key, chip.value))}
            />
          ))}
          {chips.length > 1 && (
            <li>
              <Button small look="quiet" onClick={() => show({})}>
                Clear all filters
              </Button>
            </li>
          )}
        </ul>
      }
    >
      No records match all of these filters.
    </EmptyState>
  );
}
