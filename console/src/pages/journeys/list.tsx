import { useState } from "react";
import { Link, type WorkspaceRoute } from "../../routing";
import { textOf, valueAt } from "../../document/values";
import {
  CliEquivalent,
  Button,
  buttonClass,
  type Column,
  EmptyState,
  MutedText,
  Page,
  Panel,
  ReadResult,
  ScreenReaderText,
  Table,
  Time,
} from "../../components";
import { ConversionRate } from "../../components/journey-cells";
import { RevenueCell } from "../../revenue/amounts";
import { ResultsStatus } from "../../revenue/status";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { journeyTitle, humaniseId } from "../../format/states";
import {
  call,
  type Draft,
  type JourneyInfo,
  Journeys,
  type ReportResponse,
  useApiQuery,
  useRead,
  useReports,
} from "../../api";
import { useCan } from "../../api/access/can";
import { useSuccessRates } from "../../api/analytics/goals";
import { hasRevenue, useResults } from "../../api/analytics/results";
import { trackedCount } from "../../api/messaging/tracking";
import { ChangeStateDialog } from "./state";
import style from "./list.module.css";
import { StateTag } from "./state-tag";

/** A draft's name is only in its text. The ID stands in until that has been read. */
function DraftLink({ workspace, draft: { journey, revision } }: { workspace: string; draft: Draft }) {
  const title = useApiQuery(
    ["draft title", workspace, journey, String(revision)],
    async (signal) => {
      const [{ draft }, { parsePlainValue }] = await Promise.all([
        call(Journeys.method.getDraft, { workspace, journey }, signal),
        import("../../document/tree"),
      ]);
      return textOf(valueAt(parsePlainValue(draft?.text ?? ""), ["title"]));
    },
    { every: false, keep: 3 },
  );
  return <Link to={{ page: "builder", draft: journey }}>{title.data || humaniseId(journey)}</Link>;
}

const draftColumns = (workspace: string): Column<Draft>[] => [
  {
    key: "journey",
    title: "Journey",
    main: true,
    render: (draft) => <DraftLink workspace={workspace} draft={draft} />,
  },
  { key: "state", title: "Status", render: () => "Draft" },
  { key: "saved", title: "Saved", render: ({ savedAt }) => <Time at={savedAt} /> },
  { key: "by", title: "By", render: ({ actor }) => actor },
];

/** The counts of all of a journey's emails; undefined unless it has sent one. */
function emailTotals(report: ReportResponse | undefined) {
  const emails = report?.messages.filter(({ kind, sent }) => kind === "email" && sent > 0n) ?? [];
  if (emails.length === 0) return undefined;
  const tracked = emails.filter(({ untracked }) => !untracked);
  return {
    sent: emails.reduce((sum, { sent }) => sum + sent, 0n),
    tracked: tracked.reduce((sum, email) => sum + trackedCount(email), 0n),
    clicked: tracked.reduce((sum, { clicked }) => sum + clicked, 0n),
  };
}

export default function JourneysPage({ place }: { place: Extract<WorkspaceRoute, { page: "journeys" }> }) {
  const { workspace } = place;
  const read = useRead(Journeys.method.list, { workspace });
  const journeys = read.data?.journeys ?? [];
  const reports = useReports(
    workspace,
    journeys.map((journey) => journey.name),
  );
  const rateOf = useSuccessRates(workspace, journeys, reports);
  const drafts = useRead(Journeys.method.listDrafts, { workspace }, { every: 15_000 }).data?.drafts ?? [];
  const fresh = drafts.filter((draft) => !journeys.some(({ name }) => name === draft.journey));
  const [changing, setChanging] = useState<JourneyInfo>();
  const mayPublish = useCan("journeys.publish");
  const results = useResults({ workspace }).data;
  const hidden = [
    ...(useCan("reports.read") ? [] : ["sent", "clicked", "converted"]),
    ...(hasRevenue(results) ? [] : ["revenue"]),
  ];
  const columns: Column<JourneyInfo>[] = [
    {
      key: "journey",
      title: "Journey",
      main: true,
      render: ({ name, title, versions, liveVersion, rollout }) => {
        const draft = drafts.find(({ journey }) => journey === name);
        const live = versions.find(({ version }) => version === liveVersion);
        return (
          <span className={style.name}>
            <Link to={{ page: "journey", name }}>{journeyTitle({ name, title })}</Link>
            <small title={live?.actor && `Published by ${live.actor}`}>
              Version {liveVersion}
              {rollout && ` for ${rollout.share}%`}
              {live && (
                <>
                  , <Time at={live.publishedAt} />
                </>
              )}
            </small>
            {draft && (
              <small>
                <Link to={{ page: "builder", name }}>draft</Link>
                {draft.actor && ` by ${draft.actor}`}, <Time at={draft.savedAt} />
              </small>
            )}
          </span>
        );
      },
    },
    {
      key: "state",
      title: "Status",
      render: (journey) => (
        <span>
          {!mayPublish && <StateTag state={journey.state} />}
          <Button small needs="journeys.publish" look="quiet" onClick={() => setChanging(journey)}>
            <StateTag state={journey.state} />
            <ScreenReaderText>, change the status of {journeyTitle(journey)}</ScreenReaderText>
          </Button>
        </span>
      ),
    },
    {
      key: "inside",
      title: "In progress",
      number: true,
      render: ({ name, active }) => (
        <Link to={{ page: "executions", filter: { journey: [name], status: ["active", "held"] } }}>
          {formatNumber(active)}
        </Link>
      ),
    },
    {
      key: "sent",
      title: "Sent",
      number: true,
      render: ({ name }) => {
        const emails = emailTotals(reports.get(name));
        return emails ? formatNumber(emails.sent) : "–";
      },
    },
    {
      key: "clicked",
      title: "Clicked",
      number: true,
      render: ({ name }) => {
        const emails = emailTotals(reports.get(name));
        if (!emails) return "–";
        if (emails.tracked === 0n) return <MutedText>Not tracked</MutedText>;
        return `${formatNumber(emails.clicked)} (${formatPercent(emails.clicked, emails.tracked)})`;
      },
    },
    {
      key: "converted",
      title: "Conversion rate",
      number: true,
      render: (journey) => <ConversionRate rate={rateOf(journey)} />,
    },
    {
      key: "revenue",
      title: "Revenue",
      number: true,
      render: (journey) => (
        <RevenueCell
          revenue={results?.current?.journeys[journey.name]?.revenue}
          selection={{ journey: journey.name }}
          what={`from ${journeyTitle(journey)}`}
        />
      ),
    },
  ];
  return (
    <Page
      title="Journeys"
      named="Journeys"
      beside={read.data && `${pluralise(journeys.length, "journey")} · figures for all time`}
      actions={
        <Link
          to={{ page: "new-journey" }}
          className={buttonClass({ look: journeys.length > 0 ? "primary" : undefined })}
        >
          New journey
        </Link>
      }
    >
      {journeys.length > 0 && <ResultsStatus results={results} />}
      <Panel flush>
        <ReadResult read={read}>
          {() =>
            journeys.length === 0 ? (
              <EmptyState
                title={fresh.length > 0 ? "No published journeys yet" : "No journeys yet"}
                action={
                  <Link to={{ page: "new-journey" }} className={buttonClass({ look: "primary" })}>
                    Create a journey
                  </Link>
                }
              >
                A journey defines the stages a customer goes through and what moves them from one to the next.
              </EmptyState>
            ) : (
              <Table
                caption="Journeys"
                columns={columns.filter(({ key }) => !hidden.includes(key))}
                rows={journeys}
                keyOf={(journey) => journey.name}
              />
            )
          }
        </ReadResult>
      </Panel>
      {fresh.length > 0 && (
        <Panel title="Drafts" flush>
          <Table
            caption="Drafts of new journeys"
            columns={draftColumns(workspace)}
            rows={fresh}
            keyOf={({ journey }) => journey}
          />
        </Panel>
      )}
      {journeys.length > 0 && <CliEquivalent>sojourn journey list</CliEquivalent>}
      {changing && <ChangeStateDialog workspace={workspace} journey={changing} close={() => setChanging(undefined)} />}
    </Page>
  );
}
