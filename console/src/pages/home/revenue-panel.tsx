// The journeys and broadcasts that earned something in Home's period, and their share of all orders.
import { amountsOf, countOrders, countWithoutAmount, spanOf } from "../../api/analytics/results";
import { useTitleLookup } from "../../api/journeys/titles";
import { MutedText, Panel } from "../../components";
import { pluralise } from "../../format/numbers";
import { AmountLink } from "../../revenue/amounts";
import { CreditExplanation } from "../../revenue/figures";
import { type RevenueRow, RevenueTable } from "../../revenue/table";
import { Link } from "../../routing";
import { journeyRoute } from "../../routing/journey-route";
import style from "./home.module.css";
import type { HomeRevenue } from "./revenue";

const orderCountOf = ({ revenue }: RevenueRow) => countOrders(amountsOf(revenue, "credited"));

export default function RevenuePanel({ workspace, revenue }: { workspace: string; revenue: HomeRevenue }) {
  const titles = useTitleLookup(workspace);
  const { title, current } = revenue;
  const period = spanOf(current);

  const rowOf = (journey: string, figures: Pick<RevenueRow, "revenue" | "selection">): RevenueRow => ({
    ...figures,
    key: journey,
    label: <Link to={journeyRoute(journey)}>{titles.journey(journey)}</Link>,
    what: `from ${titles.journey(journey)}`,
  });
  const journeys = Object.entries(current.journeys).map(([journey, results]) =>
    rowOf(journey, { revenue: results.revenue, selection: { journey, period } }),
  );
  const broadcasts = Object.entries(current.broadcasts).map(([broadcast, results]) =>
    rowOf(`broadcast.${broadcast}`, { revenue: results.revenue, selection: { broadcast, period } }),
  );
  const earners = [...journeys, ...broadcasts]
    .filter((row) => orderCountOf(row) > 0n)
    .toSorted((a, b) => Number(orderCountOf(b) - orderCountOf(a)) || a.key.localeCompare(b.key));
  const sum = { key: "", label: "All emails", revenue: current.revenue, selection: { period }, what: "from emails" };

  const all = amountsOf(current.revenue, "total");
  const uncredited = amountsOf(current.revenue, "uncredited");
  const withoutAmount = countWithoutAmount(current.revenue, "total");
  return (
    <Panel
      title="Revenue"
      flush
      beside={
        <MutedText>
          {title} <CreditExplanation />
        </MutedText>
      }
    >
      {earners.length > 0 && <RevenueTable caption="Revenue" heading="Earned by" rows={[...earners, sum]} />}
      <p className={style.later}>
        Your {pluralise(countOrders(all), "paid order")} came to{" "}
        <AmountLink amounts={all} selection={{ period }} what="from all orders" /> after refunds.
        {uncredited.length > 0 && (
          <>
            {" "}
            <AmountLink
              amounts={uncredited}
              selection={{ period, part: "uncredited" }}
              what="that no email earned"
            />{" "}
            of that is not credited to an email.
          </>
        )}
        {withoutAmount > 0n && ` ${pluralise(withoutAmount, "order")} had no numeric total.`}
      </p>
    </Panel>
  );
}
