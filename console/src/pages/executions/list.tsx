// Executions by a filter, sorted, and what can be done with several of them.
import { useCallback, useMemo, useState } from "react";
import {
  type Filter,
  filterKeys,
  type FilterKey,
  go,
  Link,
  type Order,
  type WorkspaceRoute,
  withoutValue,
  withValue,
} from "../../routing";
import {
  AsCommand,
  Button,
  buttonClass,
  Chip,
  type Column,
  Empty,
  Explanation,
  Menu,
  Page,
  Panel,
  Picker,
  Quiet,
  SaveTable,
  Shown,
  Table,
  Tag,
  Time,
} from "../../components";
import { ExportLink, RecordTabs } from "../../components/record-tabs";
import { many, number } from "../../format/numbers";
import { quoted } from "../../format/shell";
import { journeyTitle, titleOf } from "../../format/states";
import { at as atTime, exact, since } from "../../format/times";
import {
  dueOf,
  type Execution,
  isInside,
  Journeys,
  listExecutions,
  statusLabel,
  statusWords,
  useAnswer,
  useCount,
  useRead,
} from "../../api";
import { useAudienceOptions } from "../../api/audiences/audience-list";
import { useJourneys } from "../../api/journeys/journey";
import { BulkDialog } from "./bulk";
import { ByHand, customerText, type Deed, deedNeeds, deedWords } from "./byhand";
import style from "./executions.module.css";
import { periodFlags, PeriodForm, periodLabel } from "./periods";
import { savedExecutions } from "./saved";
import { Flags, StatusTag } from "./whyview";

/** How many are fetched: more when the end of those before comes into sight. */
const steps = [200, 1_000, 3_000, 10_000] as const;

const orderWords: Record<Order, [oldest: string, newest: string]> = {
  entered: ["Longest in stage", "Shortest in stage"],
  started: ["Oldest first", "Newest first"],
  ended: ["Exited earliest", "Exited most recently"],
  due: ["Earliest deadline", "Latest deadline"],
};

const filterTitles: Partial<Record<FilterKey, string>> = {
  visited: "Earlier stage",
  entered: "Time in stage",
  ended: "Exited",
  due: "Deadline",
};

const flagKeys: readonly FilterKey[] = ["incident", "overdue", "stalled"];

/** Keys that the form offers, with the values that make sense. */
function useOffers(workspace: string, filter: Filter) {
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
    ["status", Object.keys(statusWords).map((word) => [word, titleOf(statusLabel(word))])],
    ["outcome", outcomes.map((outcome) => [outcome, titleOf(outcome)])],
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

/** An expression as in a journey. */
function Condition({ add, close }: { add: (text: string) => void; close: () => void }) {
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
        // it was asked for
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

interface Part {
  key: FilterKey;
  value: string;
  words: string;
}

type ExecutionsPlace = Extract<WorkspaceRoute, { page: "executions" }>;

function Filters({ place, chips, show }: { place: ExecutionsPlace; chips: Part[]; show: (filter: Filter) => void }) {
  const { filter, workspace, rest = [] } = place;
  const { offers } = useOffers(workspace, filter);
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
              group: filterTitles[key] ?? titleOf(key),
              run: () => add(key, value),
            })),
          ),
        ]}
      >
        Filter
      </Menu>
      {writing === "where" && <Condition close={close} add={(text) => add("where", text)} />}
      {writing === "period" && <PeriodForm close={close} add={add} />}
    </div>
  );
}

/** What the removal of one part of the filter would bring. */
function Without({
  workspace,
  filter,
  chip,
  show,
}: {
  workspace: string;
  filter: Filter;
  chip: Part;
  show: () => void;
}) {
  const { data } = useCount(workspace, withoutValue(filter, chip.key, chip.value));
  return (
    <li>
      <Button small onClick={show}>
        Remove filter: {chip.words}
      </Button>
      {data && <span>{many(data.count, "record")}</span>}
    </li>
  );
}

function Nothing({ place, chips, show }: { place: ExecutionsPlace; chips: Part[]; show: (filter: Filter) => void }) {
  const { workspace, filter } = place;
  const all = useCount(workspace, {}, { when: chips.length > 0 }).data;
  if (chips.length === 0) {
    return (
      <Empty
        icon="executions"
        title="No records yet"
        action={
          <Link to={{ page: "signals" }} className={buttonClass({ look: "primary" })}>
            Add a test customer
          </Link>
        }
      >
        A record is created when a signal matches a journey’s entry trigger.
      </Empty>
    );
  }
  return (
    <Empty
      title={all ? `0 of ${many(all.count, "record")}` : "No matching records"}
      action={
        <ul className={style.without}>
          {chips.map((chip) => (
            <Without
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
    </Empty>
  );
}

function command({ filter, order, newest }: ExecutionsPlace): string {
  const known = [
    "journey",
    "stage",
    "application",
    "status",
    "customer",
    "audience",
    "version",
    "visited",
    "moved",
    "where",
  ] as const;
  return [
    "sojourn execution list",
    ...known.flatMap((key) => (filter[key] ?? []).map((value) => `--${key} ${quoted(value)}`)),
    ...flagKeys.filter((key) => filter[key]).map((key) => `--${key}`),
    ...periodFlags(filter),
    `--order ${order ?? "entered"}`,
    ...(newest ? ["--descending"] : []),
  ].join(" ");
}

export default function ExecutionsPage({ place }: { place: ExecutionsPlace }) {
  const { workspace, filter, order = "entered", newest = false } = place;
  const { titleFor } = useOffers(workspace, filter);
  const chips = filterKeys.flatMap((key) =>
    (filter[key] ?? []).map((value): Part => ({ key, value, words: titleFor(key, value) })),
  );
  const wanted = JSON.stringify([filter, order, newest]);
  const [fetched, setFetched] = useState<{ wanted: string; step: number }>({ wanted, step: 0 });
  const step = fetched.wanted === wanted ? fetched.step : 0;
  const most = steps[step] ?? steps[0];
  const read = useAnswer(
    ["executions", workspace, wanted, most],
    (signal) => listExecutions(workspace, filter, most, { order, newest }, signal),
    // Fetching thousands takes the server some work.
    { every: most > 1_000 ? 30_000 : 5_000, keep: 3 },
  );
  const count = useCount(workspace, filter, { every: most > 1_000 ? 30_000 : 5_000 }).data;
  const found = read.data;
  const rows = useMemo(() => found?.executions ?? [], [found]);
  const total = found && !found.more ? BigInt(rows.length) : count?.count;
  const more = found?.more === true && step < steps.length - 1;
  const fetchMore = useCallback(() => setFetched({ wanted, step: step + 1 }), [wanted, step]);
  const [ticked, setTicked] = useState<ReadonlySet<string>>(new Set());
  const [deed, setDeed] = useState<{ deed: Deed; executions: Execution[] }>();
  const [bulk, setBulk] = useState(false);
  const versions = useMemo(() => {
    const all = new Map(rows.map(({ journey, version }) => [`${journey} ${version}`, { name: journey, version }]));
    return [...all.values()];
  }, [rows]);
  const textOf = useJourneys(workspace, versions);
  const show = (next: Filter) => go({ ...place, filter: next });
  const chosen = rows.filter((row) => ticked.has(row.id));
  const inside = chosen.filter(isInside);
  const withIncident = chosen.filter(({ incident }) => incident);
  const oneVersion = new Set(inside.map(({ journey, version }) => `${journey} ${version}`)).size === 1;
  const [first] = inside;

  const columns: Column<Execution>[] = [
    {
      key: "tick",
      title: "Select",
      silent: true,
      render: (row) => (
        <input
          type="checkbox"
          aria-label={`Select ${customerText(row)}`}
          checked={ticked.has(row.id)}
          onChange={() => {
            const next = new Set(ticked);
            if (!next.delete(row.id)) next.add(row.id);
            setTicked(next);
          }}
        />
      ),
    },
    {
      key: "customer",
      title: "Customer",
      main: true,
      render: (row) => <Link to={{ page: "execution", id: row.id }}>{customerText(row)}</Link>,
    },
    {
      key: "journey",
      title: "Journey",
      render: (row) => (
        <span>
          {textOf({ name: row.journey, version: row.version })?.title ?? titleOf(row.journey)}{" "}
          <Quiet>v{row.version}</Quiet>
        </span>
      ),
    },
    {
      key: "stage",
      title: "Stage",
      render: (row) =>
        textOf({ name: row.journey, version: row.version })?.stages.find((stage) => stage.name === row.stage)?.title ??
        titleOf(row.stage),
    },
    { key: "started", title: "Started", render: (row) => <Time at={row.startedOccurred} /> },
    {
      key: "here",
      title: "Time in stage",
      render: (row) =>
        isInside(row) ? (
          <span title={exact(row.enteredOccurred)}>{since(row.enteredOccurred)}</span>
        ) : (
          <Quiet>
            {row.endedAt !== undefined && (
              <>
                exited <Time at={row.endedOccurred ?? row.endedAt} />
              </>
            )}
          </Quiet>
        ),
    },
    {
      key: "due",
      title: "Deadline",
      render: (row) => {
        const due = dueOf(row);
        return due === undefined || !isInside(row) ? null : (
          <span title={exact(due)}>{atTime(due).replace(/^on /, "")}</span>
        );
      },
    },
    {
      key: "status",
      title: "Status",
      render: (row) => (
        <span className={style.tags}>
          <StatusTag execution={row} />
          <Flags execution={row} />
        </span>
      ),
    },
  ];

  return (
    <Page
      title="Records"
      named="Records"
      beside={<Explanation />}
      actions={
        <>
          <Link to={{ page: "batches" }} className={buttonClass()}>
            Batches
          </Link>
          <ExportLink journey={filter.journey?.[0]} />
        </>
      }
    >
      <RecordTabs current="executions" />
      <Filters place={place} chips={chips} show={show} />
      <Panel flush>
        <div className={style.total}>
          <b role="status">
            {total === undefined ? "…" : `${count?.atLeast ? "at least " : ""}${many(total, "record")}`}
          </b>
          {found && found.missing.length > 0 && (
            <Tag tone="warn" icon="warning">
              Incomplete: {many(found.missing.length, "shard")} unavailable
            </Tag>
          )}
          {found?.ordered === false && <Quiet>Too many records to sort. Narrow the filter.</Quiet>}
          {rows.length > 0 && (
            <Button needs="executions.act" small onClick={() => setBulk(true)}>
              Change all…
            </Button>
          )}
          {rows.length > 0 && <SaveTable file="records" cells={() => savedExecutions(workspace, filter)} />}
          <Picker
            small
            label="Order"
            value={`${order} ${newest}`}
            options={(Object.keys(orderWords) as Order[]).flatMap((key) =>
              [false, true].map((last) => ({ value: `${key} ${last}`, label: orderWords[key][last ? 1 : 0] })),
            )}
            choose={(value) => {
              const [by, last] = value.split(" ");
              go({ ...place, order: by as Order, newest: last === "true" || undefined }, true);
            }}
          />
        </div>
        <Shown read={read} lines={8}>
          {() =>
            rows.length === 0 ? (
              <Nothing place={place} chips={chips} show={show} />
            ) : (
              <>
                <Table
                  caption="Records"
                  columns={columns}
                  rows={rows}
                  keyOf={(row) => row.id}
                  chosen={(row) => ticked.has(row.id)}
                  end={more ? fetchMore : undefined}
                />
                {found?.more && !more && total !== undefined && total > rows.length && (
                  <p className={style.note}>
                    Showing the first {number(rows.length)}. Filter or change the order to see the rest.
                  </p>
                )}
              </>
            )
          }
        </Shown>
      </Panel>
      {chosen.length > 0 && (
        <div className={style.chosen} role="region" aria-label="Selected records">
          <b>{number(chosen.length)} selected</b>
          {(["hold", "resume", "move", "stop"] as const).map((one) => (
            <Button
              needs={deedNeeds(one)}
              key={one}
              small
              disabled={inside.length === 0 || (one === "move" && !oneVersion)}
              title={one === "move" && !oneVersion ? "Select records from a single journey version" : undefined}
              onClick={() => setDeed({ deed: one, executions: inside })}
            >
              {deedWords[one]}
            </Button>
          ))}
          {withIncident.length > 0 && (
            <Button needs="executions.act" small onClick={() => setDeed({ deed: "clear", executions: withIncident })}>
              {deedWords.clear}
            </Button>
          )}
          {found?.more === false && rows.length <= steps[0] ? (
            <Button small look="quiet" onClick={() => setTicked(new Set(rows.map((row) => row.id)))}>
              Select all {number(rows.length)}
            </Button>
          ) : (
            <Button needs="executions.act" small look="quiet" onClick={() => setBulk(true)}>
              Change all matching records…
            </Button>
          )}
          <Button small look="quiet" onClick={() => setTicked(new Set())}>
            Clear selection
          </Button>
        </div>
      )}
      {rows.length > 0 && <AsCommand>{command(place)}</AsCommand>}
      {bulk && <BulkDialog workspace={workspace} filter={filter} close={() => setBulk(false)} />}
      {deed && (
        <ByHand
          {...deed}
          workspace={workspace}
          journey={first && textOf({ name: first.journey, version: first.version })}
          close={() => setDeed(undefined)}
        />
      )}
    </Page>
  );
}
