import { Link } from "../../routing";
import { type Column, Quiet, Time } from "../../components";
import { titleOf } from "../../format/states";
import { at as atTime, exact, since } from "../../format/times";
import { dueOf, type Execution, isInside } from "../../api";
import type { useJourneys } from "../../api/journeys/journey";
import { customerText } from "./byhand";
import style from "./executions.module.css";
import { Flags, StatusTag } from "./whyview";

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
}
