import { Link } from "../../routing";
import { type Column, MutedText, Time } from "../../components";
import { formatTimePhrase, formatExactTime, formatElapsed } from "../../format/times";
import { nextDeadline, type Execution, isInProgress } from "../../api";
import { stageTitle, type useJourneys } from "../../api/journeys/journey";
import type { TitleLookup } from "../../api/journeys/titles";
import { customerText } from "./byhand";
import style from "./executions.module.css";
import { ExecutionFlags, StatusTag } from "./whyview";

export function recordColumns(
  textOf: ReturnType<typeof useJourneys>,
  ticked: ReadonlySet<string>,
  setTicked: (ids: ReadonlySet<string>) => void,
  titles: TitleLookup,
): Column<Execution>[] {
  return [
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
          {titles.journey(row.journey)} <MutedText>v{row.version}</MutedText>
        </span>
      ),
    },
    {
      key: "stage",
      title: "Stage",
      render: (row) => stageTitle(textOf({ name: row.journey, version: row.version }), row.stage),
    },
    { key: "started", title: "Started", render: (row) => <Time at={row.startedOccurred} /> },
    {
      key: "here",
      title: "Time in stage",
      render: (row) =>
        isInProgress(row) ? (
          <span title={formatExactTime(row.enteredOccurred)}>{formatElapsed(row.enteredOccurred)}</span>
        ) : (
          <MutedText>
            {row.endedAt !== undefined && (
              <>
                exited <Time at={row.endedOccurred ?? row.endedAt} />
              </>
            )}
          </MutedText>
        ),
    },
    {
      key: "due",
      title: "Deadline",
      render: (row) => {
        const due = nextDeadline(row);
        return due === undefined || !isInProgress(row) ? null : (
          <span title={formatExactTime(due)}>{formatTimePhrase(due).replace(/^on /, "")}</span>
        );
      },
    },
    {
      key: "status",
      title: "Status",
      render: (row) => (
        <span className={style.tags}>
          <StatusTag execution={row} />
          <ExecutionFlags execution={row} />
        </span>
      ),
    },
  ];
}
