import { useState } from "react";
import { Link, type WorkspaceRoute } from "../../address";
import { textOf, valueAt } from "../../document/values";
import {
  AsCommand,
  Button,
  buttonClass,
  type Column,
  Empty,
  Page,
  Panel,
  Quiet,
  Shown,
  Spoken,
  Table,
  Time,
} from "../../components";
import { many, number } from "../../words/numbers";
import { journeyTitle, titleOf } from "../../words/states";
import { call, convertedOf, type Draft, type JourneyInfo, Journeys, useAnswer, useRead, useReports } from "../../api";
import { useCan } from "../../api/can";
import { ChangeState } from "./state";
import { StateTag } from "./state-tag";

/** A draft's name is only in its text. The ID stands in until that has been read. */
function DraftLink({ workspace, draft: { journey, revision } }: { workspace: string; draft: Draft }) {
  const title = useAnswer(
    ["draft title", workspace, journey, String(revision)],
    async (signal) => {
      const [{ draft }, { plain }] = await Promise.all([
        call(Journeys.method.getDraft, { workspace, journey }, signal),
        import("../../document/tree"),
      ]);
      return textOf(valueAt(plain(draft?.text ?? ""), ["title"]));
    },
    { every: false, keep: 3 },
  );
  return <Link to={{ page: "builder", draft: journey }}>{title.data || titleOf(journey)}</Link>;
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

export default function JourneysPage({ place }: { place: Extract<WorkspaceRoute, { page: "journeys" }> }) {
  const { workspace } = place;
  const read = useRead(Journeys.method.list, { workspace });
  const journeys = read.data?.journeys ?? [];
  const reports = useReports(
    workspace,
    journeys.map((journey) => journey.name),
  );
  const drafts = useRead(Journeys.method.listDrafts, { workspace }, { every: 15_000 }).data?.drafts ?? [];
  const fresh = drafts.filter((draft) => !journeys.some(({ name }) => name === draft.journey));
  const [changing, setChanging] = useState<JourneyInfo>();
  const mayPublish = useCan("journeys.publish");
  const hidden = useCan("reports.read") ? [] : ["entered", "converted"];
  const columns: Column<JourneyInfo>[] = [
    {
      key: "journey",
      title: "Journey",
      main: true,
      render: ({ name, title }) => {
        const draft = drafts.find(({ journey }) => journey === name);
        return (
          <span>
            <Link to={{ page: "journey", name }}>{journeyTitle({ name, title })}</Link>
            {draft && (
              <Quiet>
                {" "}
                · <Link to={{ page: "builder", name }}>draft</Link>
                {draft.actor && ` by ${draft.actor}`}, <Time at={draft.savedAt} />
              </Quiet>
            )}
          </span>
        );
      },
    },
    {
      key: "state",
      title: "Version and status",
      render: (journey) => (
        <span>
          {journey.liveVersion} {journey.rollout && <Quiet>for {journey.rollout.share} % </Quiet>}
          {!mayPublish && <StateTag state={journey.state} />}
          <Button small needs="journeys.publish" look="quiet" onClick={() => setChanging(journey)}>
            <StateTag state={journey.state} />
            <Spoken>, change the status of {journeyTitle(journey)}</Spoken>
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
          {number(active)}
        </Link>
      ),
    },
    {
      key: "entered",
      title: "Entered",
      number: true,
      render: ({ name }) => reports.text(name, ({ started }) => number(started)),
    },
    {
      key: "converted",
      title: "Conversion rate",
      number: true,
      render: ({ name }) => reports.text(name, convertedOf),
    },
    {
      key: "published",
      title: "Published",
      render: ({ versions, liveVersion }) => {
        const live = versions.find((version) => version.version === liveVersion);
        return (
          live && (
            <span>
              <Time at={live.publishedAt} /> {live.actor && <Quiet>{live.actor}</Quiet>}
            </span>
          )
        );
      },
    },
  ];
  return (
    <Page
      title="Journeys"
      named="Journeys"
      beside={read.data && many(journeys.length, "journey")}
      actions={
        <>
          <Link to={{ page: "templates" }} className={buttonClass()}>
            Email templates
          </Link>
          <Link to={{ page: "builder" }} className={buttonClass()}>
            New journey
          </Link>
        </>
      }
    >
      <Panel flush>
        <Shown read={read}>
          {() =>
            journeys.length === 0 ? (
              <Empty
                title={fresh.length > 0 ? "No published journeys yet" : "No journeys yet"}
                action={
                  <Link to={{ page: "builder" }} className={buttonClass({ look: "primary" })}>
                    Create a journey
                  </Link>
                }
              >
                A journey defines the stages a customer goes through and what moves them from one to the next.
              </Empty>
            ) : (
              <Table
                caption="Journeys"
                columns={columns.filter(({ key }) => !hidden.includes(key))}
                rows={journeys}
                keyOf={(journey) => journey.name}
              />
            )
          }
        </Shown>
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
      {journeys.length > 0 && <AsCommand>sojourn journey list</AsCommand>}
      {changing && <ChangeState workspace={workspace} journey={changing} close={() => setChanging(undefined)} />}
    </Page>
  );
}
