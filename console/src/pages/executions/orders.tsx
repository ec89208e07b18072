// A customer's orders, and the totals that audiences and journeys read.
import { useOrders } from "../../api/analytics/results";
import type { PurchaseSummary } from "../../api/generated/sojourn/v1/results_pb";
import { Pager, Panel, ReadResult, Table, usePager } from "../../components";
import { formatMoney } from "../../format/money";
import { pluralise } from "../../format/numbers";
import { orderColumns } from "../../revenue/order-columns";
import type { Identifier } from "../../routing";

const PAGE_SIZE = 5;
const REFRESH_MS = 10_000;

function describePurchases({ count, spent, average, currency }: PurchaseSummary): string {
  const orders = pluralise(count, "paid order");
  if (average === undefined) return orders;
  const money = (amount: number) => formatMoney({ amount, currency });
  return `${orders}, ${money(spent)} spent${count > 1n ? `, ${money(average)} on average` : ""}`;
}

export default function OrdersPanel({ workspace, customer }: { workspace: string; customer: Identifier }) {
  const { name, value } = customer;
  const pager = usePager(`${name}=${value}`);
  const paging = { from: pager.token, pageSize: PAGE_SIZE, every: REFRESH_MS };
  const read = useOrders(workspace, { customer: { name, value } }, paging);
  if (!read.error && !read.data?.total) return null;

  const purchases = read.data?.purchases;
  return (
    <Panel title="Orders" flush beside={purchases && <b>{describePurchases(purchases)}</b>}>
      <ReadResult read={read}>
        {({ orders, nextPageToken, from }) => (
          <>
            <Table caption="Orders" columns={orderColumns} rows={orders} keyOf={({ key }) => String(key)} />
            <Pager pager={pager} next={nextPageToken} loading={from !== pager.token} />
          </>
        )}
      </ReadResult>
    </Panel>
  );
}
