// Lists the orders behind an amount.
import { useState } from "react";
import { amountsOf, type OrderSelection, useOrders } from "../api/analytics/results";
import { EmptyState, Pager, ReadResult, Table, usePager } from "../components";
import { PeopleDialog } from "../components/people-dialog";
import { formatRevenue } from "../format/money";
import { pluralise } from "../format/numbers";
import { useRoute } from "../routing";
import { customerColumn, orderColumns } from "./order-columns";
import { ResultsStatus } from "./status";

const PAGE_SIZE = 25;

interface OrdersDialogProps {
  title: string;
  selection: OrderSelection;
  close: () => void;
}

export default function OrdersDialog({ title, selection, close }: OrdersDialogProps) {
  // A period's end moves with the clock, which must not restart the list.
  const [opened] = useState(selection);
  const pager = usePager();
  const read = useOrders(useRoute().workspace, opened, { from: pager.token, pageSize: PAGE_SIZE, every: false });
  return (
    <PeopleDialog title={title} close={close}>
      <ResultsStatus results={read.data} />
      <ReadResult read={read} lines={6}>
        {({ from, nextPageToken, orders, total, revenue, progress }) =>
          total === 0n ? (
            !progress && <EmptyState title="No orders">No order counts towards this amount any more.</EmptyState>
          ) : (
            <>
              <Table
                caption="Orders"
                columns={[customerColumn, ...orderColumns]}
                rows={orders}
                keyOf={({ key }) => String(key)}
              />
              <Pager pager={pager} next={nextPageToken} loading={from !== pager.token}>
                {pluralise(total, "order")}, {formatRevenue(amountsOf(revenue, "total"))} after refunds
              </Pager>
            </>
          )
        }
      </ReadResult>
    </PeopleDialog>
  );
}
