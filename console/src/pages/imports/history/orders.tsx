// The parts of an import that concern whole orders: a recognised export of a shop, and the preview of its orders.
import { Button, type Column, MutedText, Notice, Panel, Table, TextField } from "../../../components";
import { formatMoney } from "../../../format/money";
import { formatList, formatNumber, pluralise } from "../../../format/numbers";
import type { EventLogMapping, EventLogOrder, EventLogOrders, EventLogPreview } from "../../../api/signals/event-logs";
import style from "../imports.module.css";
import { previewTimeFormat } from "./preview";
import { TimeFields } from "./time-fields";

const TIME_WITH_OFFSET = /^\d{4}-.*(?:Z|[+-]\d\d:?\d\d)$/;

interface ShopExportProps {
  preview: EventLogPreview;
  mapping: EventLogMapping;
  change: (changed: Partial<EventLogMapping>) => void;
  mapManually: () => void;
}

/** Asks only for what the export does not say. */
export function ShopExportPanel({ preview, mapping, change, mapManually }: ShopExportProps) {
  const title = preview.shops.find(({ name }) => name === mapping.ordersOf)?.title ?? "Your shop";
  const times = preview.columns.filter(({ stage }) => stage !== "").flatMap(({ samples }) => samples);
  const hasLocalTimes = times.some((time) => !TIME_WITH_OFFSET.test(time));
  return (
    <Panel
      title={`Orders from ${title}`}
      beside={
        <Button small onClick={mapManually}>
          Choose the columns myself
        </Button>
      }
    >
      <div className={style.stack}>
        <p>These orders will count together with the ones that {title} sends from now on.</p>
        {(preview.needsCurrency || hasLocalTimes) && (
          <div className={style.fields}>
            {preview.needsCurrency && (
              <TextField
                label="Currency"
                hint="Your shop’s currency, such as EUR or USD."
                maxLength={3}
                value={mapping.currency}
                onChange={({ target }) => change({ currency: target.value.toUpperCase() })}
              />
            )}
            {hasLocalTimes && <TimeFields mapping={mapping} hasDateOrder change={change} />}
          </div>
        )}
      </div>
    </Panel>
  );
}

export function FirstOrders({ preview, orders }: { preview: EventLogPreview; orders: EventLogOrders }) {
  const times = previewTimeFormat(preview);
  const columns: Column<EventLogOrder>[] = [
    { key: "number", title: "Order", main: true, render: ({ number }) => number },
    { key: "customer", title: "Customer", render: ({ customer }) => customer },
    { key: "time", title: "Time", render: ({ time }) => times.format(Number(time) / 1000) },
    { key: "items", title: "Items", number: true, render: ({ items }) => formatNumber(items) },
    {
      key: "total",
      title: "Total",
      number: true,
      render: ({ total, currency }) => total !== undefined && formatMoney({ amount: total, currency }),
    },
  ];

  const counts = [
    pluralise(preview.events, "order"),
    pluralise(preview.customers, "customer"),
    ...Object.entries(orders.totals).map(([currency, total]) => formatMoney({ amount: total, currency })),
  ];
  const leftOut = Object.entries(orders.leftOut).map(([reason, count]) => `${formatNumber(count)} ${reason}`);
  const showsRule = preview.mapping?.ordersOf === "" && orders.totalRule !== "";
  return (
    <>
      {showsRule && <Notice tone="good">Each order’s total is {orders.totalRule}.</Notice>}
      {leftOut.length > 0 && <Notice tone="warn">These orders are left out: {formatList(leftOut)}.</Notice>}
      {orders.first.length > 0 && (
        <Panel title="First orders" beside={<MutedText>{counts.join(" · ")}</MutedText>} flush>
          <Table caption="First orders" columns={columns} rows={orders.first} keyOf={({ number }) => number} />
        </Panel>
      )}
    </>
  );
}
