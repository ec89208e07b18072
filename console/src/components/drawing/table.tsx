// The table view of a journey diagram, with a row for each stage and transition.
import type { Stage, Way } from "../../document";
import { took } from "./figures";
import { number } from "../../format/numbers";
import { Icon } from "../icon";
import { type Column, Table } from "../table";
import { Tag } from "../text";
import table from "./table.module.css";
import type { DrawingProps } from "./types";
import { actionWords, days, triggers } from "./words";

interface Line {
  stage: Stage;
  way?: Way;
}

const shown = (value: number | undefined, write: (value: number) => string) =>
  value === undefined ? undefined : write(value);

export function JourneyTable({ journey, figures, selected, onSelect, onOpen, href, marks }: DrawingProps) {
  const lines: Line[] = journey.stages.flatMap((stage) => [{ stage }, ...stage.ways.map((way) => ({ stage, way }))]);
  const title = (name: string) => journey.stages.find((s) => s.name === name)?.title ?? name;
  const own = ({ stage }: Line) => figures?.stages.get(stage.name);
  const open = ({ stage, way }: Line) => {
    const chosen = { stage: stage.name, ...(way ? { way: way.number } : {}) };
    onSelect?.(chosen);
    onOpen?.(chosen);
  };
  const columns: Column<Line>[] = [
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
                  {actionWords(action, figures?.messages?.(line.stage.name, action))}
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
          <Tag tone="quiet" icon={triggers[way.trigger].icon}>
            {triggers[way.trigger].word}
          </Tag>
        ) : (
          ""
        ),
    },
    {
      key: "to",
      title: "Next stage",
      render: ({ stage, way }) =>
        way ? (way.stays ? "Stays" : title(way.to)) : stage.end === undefined ? "" : `Outcome: ${stage.end}`,
    },
  ];
  if (figures) {
    const figure = (key: string, words: string, render: (line: Line) => string | undefined): Column<Line> => ({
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
          const here = line.way ? undefined : own(line)?.here;
          if (here === undefined) return "";
          const link = href?.(line.stage.name);
          return link ? <a href={link}>{number(here)}</a> : number(here);
        },
      },
      figure("came", "Entries", (line) =>
        shown(line.way ? took(line.stage, line.way, figures) : own(line)?.entered, number),
      ),
      figure("median", "Median", (line) => (line.way ? undefined : shown(own(line)?.median, days))),
      figure("p90", "90% within", (line) => (line.way ? undefined : shown(own(line)?.p90, days))),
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
