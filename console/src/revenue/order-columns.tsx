// The columns of a list of orders.
import { Customers, useRead } from "../api";
import type { Order } from "../api/analytics/results";
import { useTitleLookup } from "../api/journeys/titles";
import { type OrderCredit, OrderStatus } from "../api/generated/sojourn/v1/results_pb";
import { Templates } from "../api/generated/sojourn/v1/templates_pb";
import { type Column, Tag, Time } from "../components";
import { fillWithSamples } from "../document/samples";
import { formatMoney } from "../format/money";
import { journeyTitle, toSentence } from "../format/states";
import { type Identifier, Link, useRoute } from "../routing";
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

/** Names the customer by their email address, because their key may be an application's ID. */
function CustomerCell({ customer: { name, value } }: { customer: Identifier }) {
  const request = { workspace: useRoute().workspace, customer: { name, value } };
  const record = useRead(Customers.method.get, request, { every: false, when: name !== "email" }).data;
  const attribute = record?.attributes["email"]?.value?.kind;
  const linked = record?.identifiers.find((identifier) => identifier.name === "email")?.value;
  const address = attribute?.case === "string" ? attribute.value : linked;
  return <Link to={{ page: "customer", customer: { name, value } }}>{address || value}</Link>;
}

export const customerColumn: Column<Order> = {
  key: "customer",
  title: "Customer",
  main: true,
  render: ({ customer }) => customer && <CustomerCell customer={customer} />,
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
