// Amounts of revenue. Each opens the orders that it adds up.
import { lazy, Suspense, useState } from "react";
import { useCan } from "../api/access/can";
import { type Amount, amountsOf, type CurrencyResults, type OrderSelection } from "../api/analytics/results";
import { RelativeChange } from "../components/change";
import { formatMoney, formatRevenue } from "../format/money";
import style from "./revenue.module.css";

export const OrdersDialog = lazy(() => import("./orders"));

interface AmountLinkProps {
  amounts: readonly Amount[];
  selection: OrderSelection;
  /** Follows the amount in the title of its list, as in "€20.00 from Welcome series". */
  what: string;
}

export function AmountLink({ amounts, selection, what }: AmountLinkProps) {
  const [isOpen, setOpen] = useState(false);
  const seesOrders = useCan("executions.read");
  const text = formatRevenue(amounts);
  if (!seesOrders || amounts.length === 0) return text;

  const title = `${text} ${what}`;
  return (
    <>
      <button type="button" className={`plain-link ${style.amount}`} aria-label={title} onClick={() => setOpen(true)}>
        {text}
      </button>
      <Suspense>{isOpen && <OrdersDialog title={title} selection={selection} close={() => setOpen(false)} />}</Suspense>
    </>
  );
}

export interface RevenueProps {
  revenue: readonly CurrencyResults[] | undefined;
  /** The journey, broadcast, email and period of the revenue. */
  selection: OrderSelection;
  /** Such as "from Welcome series". */
  what: string;
}

/** Says how much of the credited revenue rests only on an email having been sent. */
export function SentOnlyNote({ revenue, selection, what }: RevenueProps) {
  const sentOnly = amountsOf(revenue, "sentOnly");
  if (sentOnly.length === 0) return null;

  const isAll = amountsOf(revenue, "engaged").length + amountsOf(revenue, "recovered").length === 0;
  if (isAll) return <small className={style.note}>all after sending only</small>;
  return (
    <small className={style.note}>
      <AmountLink
        amounts={sentOnly}
        selection={{ ...selection, part: "sentOnly" }}
        what={`${what}, after sending only`}
      />{" "}
      of it after sending only
    </small>
  );
}

/** A table cell with the credited revenue. */
export function RevenueCell(props: RevenueProps) {
  const { revenue, selection, what } = props;
  return (
    <span className={style.cell}>
      <AmountLink amounts={amountsOf(revenue, "credited")} selection={{ ...selection, part: "credited" }} what={what} />
      <SentOnlyNote {...props} />
    </span>
  );
}

/** The credited revenue of the period before the one that is shown. */
export interface EarlierRevenue extends Omit<RevenueProps, "what"> {
  /** Such as "in the previous 30 days". */
  when: string;
}

interface ComparisonProps {
  now: Amount;
  earlier: EarlierRevenue;
  what: string;
}

/** Compares an amount with the earlier one in the same currency. */
export function RevenueComparison({ now, earlier: { revenue, selection, when }, what }: ComparisonProps) {
  const { currency } = now;
  const before = amountsOf(revenue, "credited").find((amount) => amount.currency === currency);
  return (
    <small className={style.note}>
      <RelativeChange now={now.amount} before={before?.amount ?? 0} />
      vs{" "}
      {before ? (
        <AmountLink
          amounts={[before]}
          selection={{ ...selection, part: "credited", currency }}
          what={`${what} ${when}`}
        />
      ) : (
        formatMoney({ amount: 0, currency })
      )}{" "}
      {when}
    </small>
  );
}

export interface CurrencyRevenueProps extends RevenueProps {
  currency: string;
}

const creditedIn = ({ revenue, currency }: CurrencyRevenueProps): Amount =>
  amountsOf(revenue, "credited").find((amount) => amount.currency === currency) ?? { currency, amount: 0, orders: 0n };

/** The credited revenue in one currency, which may be zero. */
export function CurrencyAmount(props: CurrencyRevenueProps) {
  const { selection, currency, what } = props;
  const amount = creditedIn(props);
  if (amount.orders === 0n) return formatMoney(amount);
  return <AmountLink amounts={[amount]} selection={{ ...selection, part: "credited", currency }} what={what} />;
}

/** The lines below a `CurrencyAmount`. */
export function CurrencyNotes({ earlier, ...props }: CurrencyRevenueProps & { earlier?: EarlierRevenue }) {
  const { revenue, selection, currency, what } = props;
  const inCurrency = revenue?.filter((results) => results.currency === currency);
  return (
    <>
      <SentOnlyNote revenue={inCurrency} selection={{ ...selection, currency }} what={what} />
      {earlier && <RevenueComparison now={creditedIn(props)} earlier={earlier} what={what} />}
    </>
  );
}

/** The currencies that have credited revenue now, and then those that had some only in the earlier period. */
export function creditedCurrencies(revenue: RevenueProps["revenue"], earlier?: EarlierRevenue): string[] {
  const amounts = [...amountsOf(revenue, "credited"), ...amountsOf(earlier?.revenue, "credited")];
  return [...new Set(amounts.map(({ currency }) => currency))];
}
