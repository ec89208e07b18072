// The arrows of the map as a table.
import type { ReactNode } from "react";
import { type Column, Table } from "../../components";
import { formatNumber } from "../../format/numbers";
import type { Edge } from "../../api/path-reports";
import { CustomersLink } from "./behind";
import type { LogReports } from "./choose";
import { formatMeasure } from "./measures";
import { formatShortDuration, type ActivityNames } from "./names";
import style from "./paths.module.css";
import { StepPair } from "./steps";
import type { ViewProps } from "./view";

interface ArrowTableProps {
  arrows: readonly Edge[];
  /** Also the arrows that the sliders hide, for the saved file. */
  all: () => readonly Edge[];
  log: LogReports;
  names: ActivityNames;
  chosen: { at: string; next?: string } | undefined;
  select: (chosen: { at: string; next?: string }) => void;
  place: ViewProps["place"];
}

export function ArrowTable({ arrows, all, log, names, chosen, select, place }: ArrowTableProps) {
  const figure = (
    key: string,
    title: string,
    value: (arrow: Edge) => number,
    render: (arrow: Edge) => ReactNode,
    saved = title,
  ): Column<Edge> => ({
    key,
    title,
    number: true,
    render,
    saved: [[saved, value]],
  });
  const wait = (key: "median" | "p95" | "sum", title: string) =>
    figure(
      key,
      title,
      (arrow) => arrow[key] ?? 0,
      (arrow) => formatShortDuration(arrow[key] ?? 0),
      `${title}, in seconds`,
    );
  const columns: Column<Edge>[] = [
    {
      key: "arrow",
      title: "From and to",
      main: true,
      render: ({ from, to }) => (
        <button type="button" className={style.plain} onClick={() => select({ at: from, next: to })}>
          <StepPair from={from} to={to} names={names} />
        </button>
      ),
      saved: [
        ["From", ({ from }) => from],
        ["To", ({ to }) => to],
      ],
    },
    figure(
      "times",
      "Event count",
      ({ n }) => n,
      ({ n }) => formatNumber(n),
    ),
    figure(
      "customers",
      names.unit,
      ({ cases }) => cases,
      ({ from, to, cases }) => (
        <CustomersLink place={place} of={{ directly: [from, to] }}>
          {formatNumber(cases)}
        </CustomersLink>
      ),
    ),
    { key: "share", title: "Share who continue", number: true, render: (arrow) => formatMeasure(arrow, "share", log) },
    wait("median", "Median wait"),
    wait("p95", "95th percentile"),
    wait("sum", "Total wait"),
  ];
  return (
    <Table
      file="steps"
      all={all}
      caption="Steps between activities"
      columns={columns}
      rows={arrows}
      keyOf={({ from, to }) => `${from}\n${to}`}
      chosen={({ from, to }) => chosen?.at === from && (chosen.next === undefined || chosen.next === to)}
    />
  );
}
