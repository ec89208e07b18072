// The table view of a journey diagram, with a row for each stage and transition.
import type { Stage, Transition } from "../../document";
import { transitionCount } from "./figures";
import { formatNumber } from "../../format/numbers";
import { Icon } from "../icon";
import { type Column, Table } from "../table";
import { Tag } from "../text";
import table from "./table.module.css";
import type { JourneyDiagramProps } from "./types";
import { describeActionWithCounts, formatShortDuration, triggerDisplay, describeEnd } from "./words";

interface TableRow {
  stage: Stage;
  way?: Transition;
}

const formatOptional = (value: number | undefined, write: (value: number) => string) =>
  value === undefined ? undefined : write(value);

export function JourneyTable({ journey, figures, selected, onSelect, onOpen, href, marks }: JourneyDiagramProps) {
  const lines: TableRow[] = journey.stages.flatMap((stage) => [
    { stage },
    ...stage.ways.map((way) => ({ stage, way })),
  ]);
  const title = (name: string) => journey.stages.find((s) => s.name === name)?.title ?? name;
  const stageMetricsOf = ({ stage }: TableRow) => figures?.stages.get(stage.name);
  const open = ({ stage, way }: TableRow) => {
    const chosen = { stage: stage.name, ...(way ? { way: way.number } : {}) };
    onSelect?.(chosen);
    onOpen?.(chosen);
  };
  const columns: Column<TableRow>[] = [
    {
      key: "what",
      title: "Stages and transitions",
      main: true,
      render: (line) => {
        const found = marks?.filter((m) => m.stage === line.stage.name && m.way === line.way?.number) ?? [];
        return (
          <span className={line.way ? table.tableWay : table.tableStage}>
            <button type="button" className={table.plain} onClick={() => open(line)}>
              {line.way && <b>{line.way.number}</b>}
              {line.way ? line.way.label : line.stage.title}
            </button>
            {!line.way &&
              line.stage.actions.map((action) => (
                <span key={action.path.join(".")} className={table.tableAction}>
                  {describeActionWithCounts(action, figures?.messages?.(line.stage.name, action))}
                </span>
              ))}
            {found.map((m, index) => (
              <span key={`${index} ${m.text}`} className={table.mark} data-warning={m.warning}>
                <Icon name="warning" size={14} />
                {m.text}
              </span>
            ))}
          </span>
        );
      },
    },
    {
      key: "opens",
      title: "Trigger",
      render: ({ way }) =>
        way ? (
          <Tag tone="quiet" icon={triggerDisplay[way.trigger].icon}>
            {triggerDisplay[way.trigger].word}
          </Tag>
        ) : (
          ""
        ),
    },
    {
      key: "to",
      title: "Next stage",
      render: ({ stage, way }) =>
        way ? (way.stays ? "Stays" : title(way.to)) : stage.end === undefined ? "" : describeEnd(stage.end),
    },
  ];
  if (figures) {
    const figure = (key: string, words: string, render: (line: TableRow) => string | undefined): Column<TableRow> => ({
      key,
      title: words,
      number: true,
      render: (line) => render(line) ?? "",
    });
    columns.push(
      {
        key: "here",
        title: "In stage",
        number: true,
        render: (line) => {
          const here = line.way ? undefined : stageMetricsOf(line)?.here;
          if (here === undefined) return "";
          const link = href?.(line.stage.name);
          return link ? <a href={link}>{formatNumber(here)}</a> : formatNumber(here);
        },
      },
      figure("came", "Entries", (line) =>
        formatOptional(
          line.way ? transitionCount(line.stage, line.way, figures) : stageMetricsOf(line)?.entered,
          formatNumber,
        ),
      ),
      figure("median", "Median", (line) =>
        line.way ? undefined : formatOptional(stageMetricsOf(line)?.median, formatShortDuration),
      ),
      figure("p90", "90% within", (line) =>
        line.way ? undefined : formatOptional(stageMetricsOf(line)?.p90, formatShortDuration),
      ),
    );
  }
  return (
    <Table
      caption={`Stages of ${journey.title} and their transitions`}
      columns={columns}
      rows={lines}
      keyOf={({ stage, way }) => `${stage.path.join(".")} ${way?.path.join(".") ?? ""}`}
      chosen={({ stage, way }) => selected?.stage === stage.name && selected.way === way?.number}
    />
  );
}
