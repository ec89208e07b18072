// The revenue of several journeys, broadcasts or emails, with a column for each reason for credit.
import type { ReactNode } from "react";
import { amountsOf, countOrders, creditedParts, type RevenuePart } from "../api/analytics/results";
import { type Column, Table } from "../components";
import { formatNumber } from "../format/numbers";
import { AmountLink, type RevenueProps } from "./amounts";

export interface RevenueRow extends RevenueProps {
  key: string;
  label: ReactNode;
}

const amountColumn = (part: RevenuePart, title: string, words?: string): Column<RevenueRow> => ({
  key: part,
  title,
  number: true,
  render: ({ revenue, selection, what }) => (
    <AmountLink
      amounts={amountsOf(revenue, part)}
      selection={{ ...selection, part }}
      what={words === undefined ? what : `${what}, ${words}`}
    />
  ),
});

interface RevenueTableProps<Row> {
  caption: string;
  /** The heading of the rows' labels. */
  heading: string;
  rows: readonly Row[];
  /** These follow the label. */
  columns?: readonly Column<Row>[];
}

export function RevenueTable<Row extends RevenueRow>({ caption, heading, rows, columns = [] }: RevenueTableProps<Row>) {
  const usedParts = creditedParts.filter(({ part }) => rows.some(({ revenue }) => amountsOf(revenue, part).length > 0));
  const all: Column<Row>[] = [
    { key: "label", title: heading, main: true, render: ({ label }) => label },
    ...columns,
    {
      key: "orders",
      title: "Orders",
      number: true,
      render: ({ revenue }) => formatNumber(countOrders(amountsOf(revenue, "credited"))),
    },
    ...usedParts.map(({ part, title, words }) => amountColumn(part, title, words)),
    amountColumn("credited", "Revenue"),
  ];
  return <Table caption={caption} columns={all} rows={rows} keyOf={({ key }) => key} />;
}
