import { Link } from "../../routing";
import { type Column, MutedText, Time } from "../../components";
import { humaniseId } from "../../format/states";
import { formatTimePhrase, formatExactTime, formatElapsed } from "../../format/times";
import { nextDeadline, type Execution, isInProgress } from "../../api";
import type { useJourneys } from "../../api/journeys/journey";
import { customerText } from "./byhand";
import style from "./executions.module.css";
import { ExecutionFlags, StatusTag } from "./whyview";

export function recordColumns(
  textOf: ReturnType<typeof useJourneys>,
  ticked: ReadonlySet<string>,
  setTicked: (ids: ReadonlySet<string>) => void,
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
          {textOf({ name: row.journey, version: row.version })?.title ?? humaniseId(row.journey)}{" "}
          <MutedText>v{row.version}</MutedText>
        </span>
      ),
    },
    {
      key: "stage",
      title: "Stage",
      render: (row) =>
        textOf({ name: row.journey, version: row.version })?.stages.find((stage) => stage.name === row.stage)?.title ??
        humaniseId(row.stage),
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
