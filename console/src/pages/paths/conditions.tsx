// Shows the conditions that filter paths, with controls to add and remove them.
import { lazy, type ReactNode, Suspense } from "react";
import { type Condition, parseCondition, type PathsRoute } from "../../routing";
import { useAudienceOptions } from "../../api/audiences/audience-list";
import { Chip, Menu, type MenuItem, Picker, ScreenReaderText } from "../../components";
import { dayKey, nowMicros } from "../../format/times";
import { CellDescription, cellKeys, FunnelDescription, TimeRangeDescription } from "./cell-words";
import { END_ACTIVITY, type ActivityNames, START_ACTIVITY } from "./names";
import { StepPair, PathStep, PathSteps } from "./steps";
import type { ViewProps } from "./view";

const PropertyFilters = lazy(() => import("./property-filters"));

/** The conditions on properties, which need more room than the toolbar has. */
export const PropertyRows = (props: Pick<ViewProps, "place" | "change">) => (
  <Suspense>{props.place.where !== undefined && <PropertyFilters part="rows" {...props} />}</Suspense>
);

const listOf = (names: string | readonly string[] = []) => (typeof names === "string" ? [names] : names);

/** Conditions on one activity, in words. */
const activityConditionLabels = {
  has: "with",
  lacks: "without",
  begins: "starting with",
  ends: "ending with",
} as const;
type ActivityConditionKey = keyof typeof activityConditionLabels;
const activityConditionKeys = Object.keys(activityConditionLabels) as ActivityConditionKey[];

function FlowDescription({ flow, names }: { flow: NonNullable<Condition["flow"]>; names: ActivityNames }) {
  const [step, from, to] = flow.link;
  const back = flow.report === "paths_to";
  if (to === END_ACTIVITY || to === START_ACTIVITY) {
    return (
      <>
        {to === END_ACTIVITY ? "ending" : "starting"} at step {step} with <PathStep name={from} names={names} />
      </>
    );
  }
  return (
    <>
      step {step}: <StepPair from={back ? to : from} to={back ? from : to} names={names} />
    </>
  );
}

/** Describes a condition in words, or shows its source if there is no wording for it. */
export function ConditionDescription({ text, names }: { text: string; names: ActivityNames }): ReactNode {
  const span = entryPeriodOptions.find(([value]) => value !== "" && value === text);
  if (span) return <>{lowerFirst(span[1])}</>;
  const condition = parseCondition(text);
  if (typeof condition !== "object") return <code>{text}</code>;
  const { directly, path, flow, funnel, begun, event, version, vars, any, not, ...rest } = condition;
  const others = Object.keys(rest);
  const isKnown = (key: string) =>
    activityConditionKeys.includes(key as ActivityConditionKey) || cellKeys.includes(key);
  const given =
    [directly, path, flow, funnel, begun, event, version, vars, any, not].filter(Boolean).length + others.length;
  if (given === 0 || !others.every(isKnown)) return <code>{text}</code>;
  return (
    <>
      {activityConditionKeys.map((key) => {
        const activities = listOf(rest[key]);
        return activities.map((name, at) => (
          <span key={`${key} ${name}`}>
            {at === 0 ? activityConditionLabels[key] : "or"} <PathStep name={name} names={names} />{" "}
          </span>
        ));
      })}
      {not && (
        <>
          not (<ConditionDescription text={JSON.stringify(not)} names={names} />){" "}
        </>
      )}
      {any?.map((one, at) => (
        <span key={JSON.stringify(one)}>
          {at > 0 && "or "}
          <ConditionDescription text={JSON.stringify(one)} names={names} />{" "}
        </span>
      ))}
      {event && (
        <>
          with {event.is === undefined ? "an event" : <PathStep name={event.is} names={names} />}{" "}
          {event.next === END_ACTIVITY ? "as the last " : event.next && "followed by "}
          {event.next !== undefined && event.next !== END_ACTIVITY && <PathStep name={event.next} names={names} />}{" "}
          <TimeRangeDescription span={event.at} />
        </>
      )}
      {version !== undefined && <>entered in version {version} </>}
      {Object.entries(vars ?? {}).map(([name, value]) => (
        <span key={name}>
          {name}{" "}
          {value === null ? "is not set" : <>is {typeof value === "string" ? value : JSON.stringify(value)}</>}{" "}
        </span>
      ))}
      {begun && (
        <>
          entered <TimeRangeDescription span={begun} />
        </>
      )}
      {directly && <StepPair from={directly[0]} to={directly[1]} names={names} />}
      {path && (
        <>
          exactly <PathSteps path={path} names={names} />
        </>
      )}
      {flow && <FlowDescription flow={flow} names={names} />}
      {funnel && <FunnelDescription funnel={funnel} names={names} />}
      <CellDescription condition={condition} names={names} />
    </>
  );
}

export const entryPeriodOptions = [
  ["", "All time"],
  ["1d", "Entered in the last 24 hours"],
  ["7d", "Entered in the last 7 days"],
  ["30d", "Entered in the last 30 days"],
  ["90d", "Entered in the last 90 days"],
  ["365d", "Entered in the last 365 days"],
] as const;

const lowerFirst = (words: string) => words.charAt(0).toLowerCase() + words.slice(1);

const today = () => dayKey(nowMicros());

type DateBounds = Pick<PathsRoute, "since" | "until">;

const entryLabels = { name: "Entry date", spans: entryPeriodOptions, since: "First day", until: "Last day" };

const eventLabels = {
  name: "Event date",
  spans: entryPeriodOptions.map(
    ([value, text]) => [value, value === "" ? "All events" : text.replace("Entered", "Events")] as const,
  ),
  since: "Events from",
  until: "Events until",
};

interface DateFilterProps {
  place: DateBounds;
  change: (next: DateBounds) => void;
  labels?: typeof eventLabels | typeof entryLabels;
}

/** The filter on event dates. */
function EventDateFilter({ place: { during = "" }, change }: Pick<ViewProps, "place" | "change">) {
  const [since, until] = during.split("..");
  const set = (next: DateBounds) => {
    const days = { since, until, ...next };
    change({ during: days.until === undefined ? days.since : `${days.since ?? ""}..${days.until}` });
  };
  return <StartDateFilter place={{ since, until }} change={set} labels={eventLabels} />;
}

/** The filter on when paths started: a period that ends now, or an inclusive range of days. */
export function StartDateFilter({ place, change, labels = entryLabels }: DateFilterProps) {
  const { since = "", until } = place;
  const known = entryPeriodOptions.some(([value]) => value === since) && until === undefined;
  const days = known ? undefined : { since, until: until ?? "" };
  return (
    <>
      <Picker
        label={labels.name}
        value={known ? since : "days"}
        options={[
          ...labels.spans.map(([value, label]) => ({ value, label })),
          { value: "days", label: "Custom range…" },
        ]}
        choose={(value) =>
          change(
            value === "days" ? { since: today(), until: today() } : { since: value || undefined, until: undefined },
          )
        }
      />
      {days &&
        (["since", "until"] as const).map((key) => (
          <input
            key={key}
            type="date"
            aria-label={labels[key]}
            value={days[key]}
            // A date input is briefly empty while the user types.
            onChange={({ target: { value } }) => value !== "" && change({ [key]: value })}
          />
        ))}
    </>
  );
}

interface AddConditionMenuProps {
  label: string;
  names: ActivityNames;
  /** The activities that a condition can name. */
  activities: readonly string[];
  /** Also offers conditions on when a path started. */
  times?: boolean;
  /** Also offers conditions on these journey versions. */
  versions?: readonly number[];
  /** Other filters, which the menu lists first. */
  others?: readonly MenuItem[];
  /** Receives the new condition in its URL form. */
  add: (text: string) => void;
}

/** A menu that adds a condition. */
export const AddConditionMenu = ({
  label,
  names,
  activities,
  times,
  versions = [],
  others = [],
  add,
}: AddConditionMenuProps) => (
  <Menu
    label={label}
    icon="plus"
    items={[
      ...others,
      ...(times ? entryPeriodOptions.slice(1) : []).map(([value, text]) => ({
        label: lowerFirst(text),
        group: "Entry date",
        run: () => add(value),
      })),
      ...(versions.length > 1 ? versions : []).map((version) => ({
        label: `entered in version ${version}`,
        group: "Journey version",
        run: () => add(JSON.stringify({ version })),
      })),
      ...activityConditionKeys.flatMap((key) =>
        activities.map((name) => ({
          label: `${activityConditionLabels[key]} ${names.title(name)}`,
          group: `Paths ${activityConditionLabels[key]}`,
          run: () => add(JSON.stringify({ [key]: name })),
        })),
      ),
    ]}
  >
    Add filter
  </Menu>
);

export function PathConditions({
  place,
  names,
  change,
  activities,
}: Pick<ViewProps, "place" | "names" | "change"> & Pick<AddConditionMenuProps, "activities">) {
  const { only = [], hide = [], during, audience } = place;
  const audiences = useAudienceOptions(place.workspace).map(([value, label]) => ({ value, label }));
  const hasWhere = place.where !== undefined || place.view === "figures";
  // These filters have a control of their own only while they are in use.
  const others: MenuItem[] = [
    ...(hasWhere ? [] : [{ label: "Property", run: () => change({ where: "{}" }, false) }]),
    ...(during ? [] : [{ label: "Event date", run: () => change({ during: "30d" }, false) }]),
    ...(audience ? [] : audiences).map(({ value, label }) => ({
      label,
      group: "Members of",
      run: () => change({ audience: value }, false),
    })),
  ];
  const set = (key: "only" | "hide", next: readonly string[]) =>
    change({ [key]: next.length > 0 ? [...new Set(next)] : undefined }, false);
  return (
    <>
      {place.config !== undefined && (
        <Chip description="this filter" remove={() => change({ config: undefined, label: undefined }, false)}>
          {place.label ?? "Selection from Analytics"}
        </Chip>
      )}
      {only.map((text) => (
        <Chip
          key={text}
          description="this filter"
          remove={() =>
            set(
              "only",
              only.filter((other) => other !== text),
            )
          }
        >
          <ScreenReaderText>Only paths </ScreenReaderText>
          <ConditionDescription text={text} names={names} />
        </Chip>
      ))}
      {hide.map((name) => (
        <Chip
          key={name}
          description={`this, and show ${names.title(name)} again`}
          remove={() =>
            set(
              "hide",
              hide.filter((other) => other !== name),
            )
          }
        >
          hidden: <PathStep name={name} names={names} />
        </Chip>
      ))}
      <StartDateFilter place={place} change={change} />
      {during && <EventDateFilter place={place} change={change} />}
      {audience && (
        <Picker
          label="Audience"
          value={audience}
          options={[{ value: "", label: "All customers" }, ...audiences]}
          choose={(next) => change({ audience: next || undefined }, false)}
        />
      )}
      <AddConditionMenu
        label="Add filter"
        names={names}
        activities={activities}
        others={others}
        add={(text) => set("only", [...only, text])}
      />
      <Suspense>{hasWhere && <PropertyFilters part="menu" place={place} change={change} />}</Suspense>
    </>
  );
}
