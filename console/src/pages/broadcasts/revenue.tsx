// The purchases and revenue that followed a broadcast, as an emails card counts them.
import { type Card, type CardResult, useCards } from "../../api/analytics/dashboards";
import { useSignalChoices } from "../../api/analytics/use-signal-choices";
import type { Broadcast } from "../../api/audiences/audiences";
import { warningsExcept } from "../../api/core/warnings";
import { ErrorBox, LoadingSkeleton, MutedText, Notice, Panel, ReadResult } from "../../components";
import { MeaningHint } from "../../components/meaning-hint";
import { RequiredSelect } from "../../components/required-select";
import { formatFixed, pluralise } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { toDate } from "../../format/times";
import style from "./broadcasts.module.css";

const WINDOW_DAYS = 7;
const DAY_MICROS = 86_400_000_000n;

/** A period that covers the broadcast in any time zone, so that the server need not read older history. */
const periodSinceCreation = ({ createdAt }: Broadcast) =>
  `${toDate(createdAt - DAY_MICROS)
    .toISOString()
    .slice(0, 10)}..`;

function formatColumnTotal({ columns, rows }: CardResult, label: string): string {
  const at = columns.findIndex((column) => column.label === label);
  if (at < 0) return "–";
  const { decimals = 0, currency, suffix = "" } = columns[at]?.format ?? {};
  return `${formatFixed(rows.at(-1)?.cells[at]?.value ?? 0, decimals, currency)} ${suffix}`.trim();
}

function RevenueFigures({ result }: { result: CardResult }) {
  if (result.error) return <Notice tone="warn">{toSentence(result.error)}</Notice>;
  // Revenue does not depend on the tracking of opens.
  const warnings = warningsExcept(result, ({ kind }) => kind === "no_opens");
  return (
    <>
      <dl className={style.numbers}>
        <div>
          <dt>Revenue</dt>
          <dd>
            <b>{formatColumnTotal(result, "Revenue")}</b>
          </dd>
        </div>
        <div>
          <dt>Purchases</dt>
          <dd>
            <b>{formatColumnTotal(result, "Conversions")}</b>
          </dd>
        </div>
      </dl>
      <MutedText>
        A purchase counts if it came within {WINDOW_DAYS} days of this email, and before the customer’s next marketing
        email. Revenue is before refunds.
      </MutedText>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          Note: {warning}.
        </Notice>
      ))}
    </>
  );
}

function ComputedRevenue({ workspace, card }: { workspace: string; card: Card }) {
  const read = useCards({ workspace, cards: [card] });
  const missing = read.data?.result.missingShards.length ?? 0;
  return (
    <>
      {missing > 0 && (
        <Notice tone="warn">The revenue is incomplete: {pluralise(missing, "shard")} unavailable.</Notice>
      )}
      <ReadResult read={read} lines={2}>
        {({ result }) => result.cards[0] && <RevenueFigures result={result.cards[0]} />}
      </ReadResult>
    </>
  );
}

export function RevenuePanel({ workspace, broadcast }: { workspace: string; broadcast: Broadcast }) {
  const period = periodSinceCreation(broadcast);
  const { selects, choices, purchase, needsSource, inCurrency, isLoaded, isComplete, error } = useSignalChoices(
    workspace,
    ["purchase", "amount"],
    period,
  );
  const card: Card = {
    title: "Revenue",
    type: "emails",
    period,
    purchase,
    activities: [choices.purchase ?? ""],
    variable: choices.amount,
    window: `${WINDOW_DAYS}d`,
    where: { ...inCurrency.where, "event.broadcast": broadcast.name },
    unit: inCurrency.unit,
  };
  return (
    <Panel title="Revenue that followed">
      <div className={style.stack}>
        {error ? <ErrorBox error={error} /> : !isLoaded && <LoadingSkeleton lines={2} />}
        {isLoaded && isComplete && <ComputedRevenue workspace={workspace} card={card} />}
        {isLoaded && !isComplete && !needsSource && (
          <MutedText>Choose the signal that records a purchase, and its amount.</MutedText>
        )}
        {selects.length > 0 && (
          <div className={style.pair}>
            {selects.map((select) => (
              <RequiredSelect key={select.label} {...select} />
            ))}
          </div>
        )}
        {isLoaded && !purchase && !needsSource && <MeaningHint />}
      </div>
    </Panel>
  );
}
