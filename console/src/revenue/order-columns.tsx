// The columns of a list of orders.
import { useRead } from "../api";
import type { Order } from "../api/analytics/results";
import { useTitleLookup } from "../api/journeys/titles";
import { type OrderCredit, OrderStatus } from "../api/generated/sojourn/v1/results_pb";
import { Templates } from "../api/generated/sojourn/v1/templates_pb";
import { type Column, Tag, Time } from "../components";
import { fillWithSamples } from "../document/samples";
import { formatMoney } from "../format/money";
import { journeyTitle, toSentence } from "../format/states";
import { Link, useRoute } from "../routing";
import style from "./revenue.module.css";

function tagsOf({ status, renewal, test }: Order): string[] {
  const tags = [
    status === OrderStatus.UNPAID && "Unpaid",
    status === OrderStatus.CANCELLED && "Cancelled",
    renewal && "Renewal",
    test && "Test",
  ];
  return tags.filter((tag) => tag !== false);
}

function OrderCell({ order }: { order: Order }) {
  return (
    <span className={style.lines}>
      <span>
        {order.id || "Order"}{" "}
        {tagsOf(order).map((tag) => (
          <Tag key={tag} tone="quiet">
            {tag}
          </Tag>
        ))}
      </span>
      <small className={style.note}>
        <Time at={order.placedAt} />
      </small>
    </span>
  );
}

function AmountCell({ order: { total, refunded, amount, currency } }: { order: Order }) {
  if (total === undefined) return "No total";
  const money = (value: number) => formatMoney({ amount: value, currency });
  return (
    <span className={style.cell}>
      {money(amount)}{" "}
      {amount !== total && (
        <small className={style.note}>
          {refunded > 0 ? `${money(total)} less ${money(refunded)} refunded` : `${money(total)} not counted`}
        </small>
      )}
    </span>
  );
}

function CreditedEmail({ credit: { journey, broadcast, email } }: { credit: OrderCredit }) {
  const { workspace } = useRoute();
  const titles = useTitleLookup(workspace);
  const templates = useRead(Templates.method.list, { workspace }, { every: false }).data?.templates;
  if (broadcast !== "") {
    const title = journeyTitle({ name: `broadcast.${broadcast}` }, titles.broadcast);
    return <Link to={{ page: "broadcasts", name: broadcast }}>{title}</Link>;
  }

  // An email's label is its template's name, or else its subject.
  const subject = templates?.find(({ name }) => name === email?.label)?.subject ?? email?.label;
  return (
    <span>
      <Link to={{ page: "journey", name: journey }}>{titles.journey(journey)}</Link>
      {subject && `: “${fillWithSamples(subject)}”`}
    </span>
  );
}

export const customerColumn: Column<Order> = {
  key: "customer",
  title: "Customer",
  main: true,
  render: ({ customer: key }) =>
    key && <Link to={{ page: "customer", customer: { name: key.name, value: key.value } }}>{key.value}</Link>,
};

export const orderColumns: Column<Order>[] = [
  { key: "order", title: "Order", render: (order) => <OrderCell order={order} /> },
  {
    key: "credit",
    title: "Credited to",
    render: ({ credit, why }) => (
      <span className={style.lines}>
        {credit ? <CreditedEmail credit={credit} /> : "No email"}{" "}
        {why !== "" && <small className={style.note}>{toSentence(why)}</small>}
      </span>
    ),
  },
  { key: "amount", title: "Amount", number: true, render: (order) => <AmountCell order={order} /> },
];
