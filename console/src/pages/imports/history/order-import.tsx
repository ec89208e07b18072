// Imports a shop's past orders, so that revenue and audiences do not start from nothing.
import type { WorkspaceRoute } from "../../../routing";
import { Page } from "../../../components";
import { useRead } from "../../../api";
import { Audiences } from "../../../api/audiences/audiences";
import { EventImport } from "./event-import";

export default function OrderImportPage({ place }: { place: Extract<WorkspaceRoute, { page: "order-import" }> }) {
  const { workspace } = place;
  const hints = useRead(Audiences.method.getColumnHints, { workspace }, { every: false });
  const shops = hints.data?.sources.filter(({ ordersHelp }) => ordersHelp !== "");
  return (
    <Page
      title="Import past orders"
      named="Import past orders"
      beside="Count earlier purchases in revenue and audiences"
    >
      <EventImport
        place={place}
        label="Orders export"
        hint="CSV, Excel or ZIP, with a row for each order or for each item."
      >
        {shops?.map(({ name, ordersHelp }) => (
          <p key={name}>{ordersHelp}</p>
        ))}
        {shops?.length === 0 && (
          <p>
            If you sell with Shopify or WooCommerce, connect your shop first, so that its past orders count together
            with its new ones. For any other list of orders, you choose the columns.
          </p>
        )}
      </EventImport>
    </Page>
  );
}
