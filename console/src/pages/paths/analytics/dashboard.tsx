// A dashboard, with its period, its cards and the controls that edit it.
import { useEffect, useState } from "react";
import { navigate, type WorkspaceRoute } from "../../../routing";
import {
  type Card,
  type Dashboard,
  parseDashboardDefinition,
  MAX_CARDS,
  useDashboards,
} from "../../../api/analytics/dashboards";
import {
  Button,
  ConfirmDialog,
  EmptyState,
  ErrorBox,
  IconButton,
  Notice,
  Page,
  Panel,
  ReadResult,
  useWrite,
} from "../../../components";
import style from "./analytics.module.css";
import { sourceKeysOf } from "./cards";
import { CardEditor } from "./editor";
import { type DashboardEdit, saveEdit } from "./edits";
import { EmailDialog } from "./email";
import { formatSelections, parseSelections } from "./filters";
import { CardGrid } from "./grid";
import { PeriodFields, ZoneField } from "./period";
import { QuestionsPanel } from "./question-dialog";
import { createDashboard, DeleteDashboardDialog, NewDashboardButtons, DashboardSettingsDialog } from "./settings";
import { AnalyticsTabs, useSavedReports } from "./tabs";

type AnalyticsRoute = Extract<WorkspaceRoute, { page: "analytics" }>;

/** The open dialog. `from` is the dashboard as it was when the dialog opened, for detecting conflicts. */
type OpenDialog =
  | { dialog: "email" | "settings" | "delete" }
  | { dialog: "add"; card: Card }
  | { dialog: "edit" | "remove"; card: Card; at: number; from: Dashboard };

function DashboardView({
  place,
  dashboard,
  all,
}: {
  place: AnalyticsRoute;
  dashboard: Dashboard;
  all: readonly Dashboard[];
}) {
  const { workspace } = place;
  const { cards, ...defaults } = parseDashboardDefinition(dashboard);
  const { filters } = defaults;
  const selections = parseSelections(filters ?? [], place.filter);
  const [open, setOpen] = useState<OpenDialog>();
  const [isEditing, setEditing] = useState(false);
  const [warning, setWarning] = useState("");
  const when = { period: place.period ?? defaults.period ?? "all", timeZone: place.zone ?? defaults.time_zone };
  const settings = { workspace, ...when, compare: defaults.compare, exclude: defaults.exclude };
  const show = (next: Partial<AnalyticsRoute>) => navigate({ ...place, name: dashboard.name, ...next }, true);
  const close = () => setOpen(undefined);
  const common = { workspace, dashboard, close };

  // If this card is unchanged, save on top of the latest revision, so that edits to other cards cause no conflict.
  const saveCard = ({ card, at, from }: Extract<OpenDialog, { at: number }>, edit: DashboardEdit) =>
    saveEdit(workspace, JSON.stringify(cards[at]) === JSON.stringify(card) ? dashboard : from, edit);
  const saveNewCard = (card: Card) => saveEdit(workspace, dashboard, { add: card });
  const { run, error } = useWrite((edit: DashboardEdit) => saveEdit(workspace, dashboard, edit));
  const move = (at: number, to: number) => run({ move: at, to });
  const addCard = (
    <Button
      look="primary"
      needs="reports.write"
      disabled={cards.length >= MAX_CARDS}
      onClick={() => {
        const last = cards.at(-1);
        setOpen({ dialog: "add", card: { title: "", type: "number", ...(last && sourceKeysOf(last)) } });
      }}
    >
      Add card
    </Button>
  );
  const renderCardTools = (at: number) => {
    const card = cards[at];
    if (!card) return null;
    const dialogOpener = (dialog: "edit" | "remove") => () => setOpen({ dialog, card, at, from: dashboard });
    const { title } = card;
    return (
      <>
        <IconButton
          small
          icon="back"
          label={`Move ${title} earlier`}
          disabled={at === 0}
          onClick={() => move(at, at - 1)}
        />
        <IconButton
          small
          icon="right"
          label={`Move ${title} later`}
          disabled={at === cards.length - 1}
          onClick={() => move(at, at + 1)}
        />
        <IconButton small icon="settings" label={`Edit ${title}`} onClick={dialogOpener("edit")} />
        <IconButton small icon="copy" label={`Duplicate ${title}`} onClick={() => setOpen({ dialog: "add", card })} />
        <IconButton small icon="trash" label={`Remove ${title}`} onClick={dialogOpener("remove")} />
      </>
    );
  };
  const hasFailed = dashboard.schedule?.deliveries.some(({ error }) => error !== "");
  return (
    <>
      <div className={style.toolbar}>
        <PeriodFields inToolbar label="Period" value={when.period} set={(period) => show({ period })} />
        <ZoneField
          inToolbar
          label="Time zone"
          unset={defaults.time_zone === undefined ? "Workspace time zone" : undefined}
          value={when.timeZone}
          set={(zone) => show({ zone })}
        />
        <span className={`${style.inline} ${style.apart}`}>
          <Button needs="reports.write" onClick={() => setOpen({ dialog: "email" })}>
            {dashboard.schedule ? "Email (scheduled)" : "Email"}
          </Button>
          <Button needs="reports.write" onClick={() => setOpen({ dialog: "settings" })}>
            Settings
          </Button>
          {cards.length > 0 && (
            <>
              <Button needs="reports.write" onClick={() => setEditing(!isEditing)}>
                {isEditing ? "Done" : "Edit cards"}
              </Button>
              {addCard}
            </>
          )}
        </span>
      </div>
      {error && <ErrorBox error={error} />}
      {warning && <Notice tone="warn">The schedule is saved, but {warning}.</Notice>}
      {hasFailed && (
        <Notice tone="warn">The latest email report has not reached every recipient. Select Email for details.</Notice>
      )}
      {cards.length === 0 && <QuestionsPanel settings={settings} save={saveNewCard} />}
      {cards.length === 0 ? (
        <Panel>
          <EmptyState title="No cards yet" action={addCard}>
            A card shows a number, chart, table, funnel, retention, attribution or email performance.
          </EmptyState>
        </Panel>
      ) : (
        <CardGrid
          {...settings}
          savedText={dashboard.text}
          exportTitle={dashboard.title}
          cards={cards}
          filters={filters}
          selections={selections}
          select={(next) => show({ filter: formatSelections(next) })}
          tools={isEditing ? renderCardTools : undefined}
        />
      )}
      {(open?.dialog === "add" || open?.dialog === "edit") && (
        <CardEditor
          settings={settings}
          filtered={filters?.map(({ by }) => by) ?? []}
          initial={open.card}
          isNew={open.dialog === "add"}
          save={(card) => ("at" in open ? saveCard(open, { replace: open.at, card }) : saveNewCard(card))}
          close={close}
        />
      )}
      {open?.dialog === "remove" && (
        <ConfirmDialog
          danger
          title={`Remove ${open.card.title}?`}
          verb="Remove card"
          close={close}
          act={() => saveCard(open, { remove: open.at })}
          done="Card removed"
        >
          <p>The card is removed from this dashboard and its email reports.</p>
        </ConfirmDialog>
      )}
      {open?.dialog === "email" && <EmailDialog {...common} {...when} filters={selections} warn={setWarning} />}
      {open?.dialog === "settings" && (
        <DashboardSettingsDialog {...common} all={all} remove={() => setOpen({ dialog: "delete" })} />
      )}
      {open?.dialog === "delete" && <DeleteDashboardDialog {...common} />}
    </>
  );
}

export default function AnalyticsPage({ place }: { place: AnalyticsRoute }) {
  const { workspace, name } = place;
  const read = useDashboards(workspace);
  const all = read.data?.dashboards ?? [];
  const dashboard = name === undefined ? all[0] : all.find((one) => one.name === name);
  const hasOnlySaved = Boolean(useSavedReports(workspace).data?.length) && read.data?.dashboards.length === 0;
  useEffect(() => {
    if (hasOnlySaved && name === undefined) navigate({ page: "dashboard" }, true);
  }, [hasOnlySaved, name]);
  const createOverview = (card: Card) => createDashboard(workspace, all, "Overview", { period: "all", cards: [card] });
  const createButtons = <NewDashboardButtons workspace={workspace} />;
  return (
    <Page
      title="Analytics"
      named={dashboard?.title ?? "Analytics"}
      actions={read.data && (dashboard || name !== undefined) && createButtons}
    >
      <AnalyticsTabs place={place} current={dashboard?.name} />
      {read.data && !dashboard && name === undefined && (
        <QuestionsPanel settings={{ workspace }} save={createOverview} />
      )}
      <ReadResult read={read} lines={8}>
        {() =>
          dashboard ? (
            <DashboardView key={`${workspace} ${dashboard.name}`} place={place} dashboard={dashboard} all={all} />
          ) : (
            <Panel>
              {name === undefined ? (
                <EmptyState
                  title="No dashboards yet"
                  icon="figures"
                  action={<div className={style.inline}>{createButtons}</div>}
                  command="sojourn dashboard put dashboard.yaml"
                >
                  A dashboard puts numbers, charts and funnels on one page, and can be emailed on a schedule.
                </EmptyState>
              ) : (
                <EmptyState title={`There is no dashboard “${name}”`}>
                  It may have been deleted. Choose another one above.
                </EmptyState>
              )}
            </Panel>
          )
        }
      </ReadResult>
    </Page>
  );
}
