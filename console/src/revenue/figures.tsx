// The headline of a journey's or a broadcast's revenue, and how it is counted.
import { amountsOf, countWithoutAmount } from "../api/analytics/results";
import { Explanation, Notice } from "../components";
import { Figure, FigureList } from "../components/figure-list";
import { pluralise } from "../format/numbers";
import { CurrencyAmount, type RevenueProps } from "./amounts";

export function RevenueFigures(props: RevenueProps) {
  const amounts = amountsOf(props.revenue, "credited");
  const withoutAmount = countWithoutAmount(props.revenue, "credited");
  return (
    <>
      <FigureList>
        {amounts.length === 0 && <Figure title="Revenue" value="–" note="no orders" />}
        {amounts.map(({ currency, orders }) => (
          <Figure
            key={currency}
            title={amounts.length > 1 ? `Revenue in ${currency || "an unknown currency"}` : "Revenue"}
            value={<CurrencyAmount {...props} currency={currency} />}
            note={`from ${pluralise(orders, "order")}, after refunds`}
          />
        ))}
      </FigureList>
      {withoutAmount > 0n && (
        <Notice tone="warn">{pluralise(withoutAmount, "order")} had no numeric total and added no revenue.</Notice>
      )}
    </>
  );
}

/** As in docs/measure/revenue.md. */
const creditTerms = [
  [
    "Revenue",
    "Paid orders less their refunds, on the day that each was placed. An order counts for at most one email.",
  ],
  [
    "Recovered",
    "The customer paid what the email was about, such as a failed invoice or a subscription whose trial was ending.",
  ],
  [
    "After a click or open",
    "The customer clicked the email in the 5 days before the order, or opened it in the day before.",
  ],
  [
    "After sending only",
    "A journey sent the email without tracking in the 5 days before the order. The customer may never have seen it.",
  ],
  ["Left out", "Unpaid, cancelled and test orders. A renewal counts only if it was recovered."],
] as const;

export const CreditExplanation = () => (
  <Explanation>
    {creditTerms.map(([term, meaning]) => (
      <span key={term}>
        <b>{term}:</b> {meaning}
      </span>
    ))}
  </Explanation>
);
