// Draws a computed card as its type asks, or as a table.
import { Link } from "../../../routing";
import { CardHeadingKind, type CardRow, CardUnit, type RunDashboardResponse } from "../../../api/analytics/dashboards";
import { Explanation, Notice, MutedText, glossaryLines } from "../../../components";
import { seriesColourStyle, Legend, type Series, valueScale } from "../../../components/chart/axes";
import { BarChart } from "../../../components/chart/bars";
import { LineChart } from "../../../components/chart/lines";
import { formatNumber, formatPercent, pluralise } from "../../../format/numbers";
import { toSentence } from "../../../format/states";
import { formatReportPeriod, localiseDates } from "../../../format/times";
import style from "./analytics.module.css";
import { hasSteps, isLifetimeValue, isProperty, isTimeAxis } from "./cards";
import {
  CardTable,
  PeriodChange,
  type ComputedCard,
  CellMetric,
  isTotal,
  formatHeading,
  recordsRouteOf,
  shareStyle,
  FormulaTerms,
  LinkedValue,
} from "./cells";
import { withRankedEmailRows } from "./email-rows";
import { formatWithUnit, formatCardValue, formatTick, moneyTickFormatter } from "./formats";
import { cardCaption, useValueTitles, withTitledHeadings } from "./titles";

/** The number of series that colours can tell apart. */
const MAX_SERIES = 5;
/** The most categories in a bar chart. */
const MAX_BARS = 12;

/** The indexes of the columns that a chart draws, and how many it leaves out. */
function chartedColumns({ card, result }: ComputedCard) {
  // Column 0 of an emails card is the number sent. Chart only the four rates that follow it.
  if (card.type === "emails") return { shown: [1, 2, 3, 4], isCut: false };
  const all = [...result.columns.entries()].filter(([, heading]) => !isTotal(heading));
  const named = all.filter(([, { kind }]) => kind !== CardHeadingKind.REMAINDER).map(([at]) => at);
  const isOverTime = all.some(([, { kind }]) => kind === CardHeadingKind.TIME);
  const shown = isOverTime ? named.slice(-MAX_SERIES) : named.slice(0, MAX_SERIES);
  return { shown, isCut: shown.length < all.length };
}

const TruncationNote = () => (
  <p className={style.note}>The chart shows only part of the data. Switch to the table to see it all.</p>
);

function TimeChart(of: ComputedCard) {
  const { card, result } = of;
  // The remainder is not a period, so it is never a point on the axis.
  const rows = result.rows.filter(({ heading }) => !isTotal(heading) && heading?.kind !== CardHeadingKind.REMAINDER);
  const { shown, isCut } = chartedColumns(of);
  const isRates = card.type === "emails";
  const unit = isRates ? CardUnit.SHARE : (result.rows.at(-1)?.cells.at(-1)?.unit ?? CardUnit.COUNT);
  const series: Series[] = shown.map((at) => ({
    name: formatHeading(result.columns[at], card.split),
    values: rows.map(({ cells }) => (cells[at]?.untracked ? null : (cells[at]?.value ?? null))),
  }));
  // Draw the earlier period only for a single series. With several, the lines would be hard to tell apart.
  const isCompared = Boolean(result.comparison?.period);
  const hasEarlier = isCompared && shown.length === 1;
  if (hasEarlier) {
    series.push({
      name: "Earlier period",
      values: rows.map(({ cells }) => cells[shown[0] ?? 0]?.previous?.value ?? null),
      partial: rows.map(({ cells }) => cells[shown[0] ?? 0]?.previous?.incomplete === true),
      places: rows.map(
        ({ heading }) => formatReportPeriod(heading?.previousLabel ?? "") || formatHeading(heading, card.by),
      ),
    });
  }
  const short = rows.map(({ heading }) => formatHeading(heading, card.by, true));
  // Without the year, a period that spans several would be ambiguous.
  const isOneYear = new Set(rows.map(({ heading }) => heading?.label.slice(0, 4))).size <= 1;
  const ticks = isOneYear ? short : rows.map(({ heading }) => formatHeading(heading, card.by).replace("Week of ", ""));
  const format = result.columns.at(isRates ? 1 : -1)?.format;
  const currency = format?.currency;
  const moneyTick = currency ? moneyTickFormatter(valueScale(series).steps, currency) : undefined;
  const Chart = card.type === "bar" ? BarChart : LineChart;
  return (
    <>
      <Chart
        label={`${result.metric}, as ${card.type === "bar" ? "bars" : "lines"}`}
        places={ticks}
        series={series}
        words={(value) => formatCardValue(card, value, unit, format)}
        tick={moneyTick ?? ((value) => formatTick(value, unit))}
        partial={rows.map(({ heading }) => heading?.incomplete === true)}
        href={(index, place) => {
          const [row, isEarlier] = [rows[place], hasEarlier && index === 1];
          return row && recordsRouteOf({ of, row, at: shown[isEarlier ? 0 : index] ?? 0, isEarlier });
        }}
      />
      {currency && !moneyTick && <p className={style.note}>Amounts are in {currency}.</p>}
      {isCompared && !hasEarlier && <p className={style.note}>Switch to the table to see the comparison.</p>}
      {result.terms.length > 0 && (
        <p className={style.note}>Switch to the table to see the formula’s terms and open their records.</p>
      )}
      {(isCut || rows.length < result.rows.length - 1) && <TruncationNote />}
    </>
  );
}

function BarList(of: ComputedCard) {
  const { card, result } = of;
  const all = result.rows.filter(({ heading }) => !isTotal(heading));
  const { shown, isCut } = chartedColumns(of);
  const size = ({ cells }: (typeof all)[number]) => cells.at(-1)?.value ?? 0;
  // The remainder is many values together, so it comes last however large it is.
  const rank = ({ heading }: (typeof all)[number]) => (heading?.kind === CardHeadingKind.REMAINDER ? 1 : 0);
  const rows = all.toSorted((a, b) => rank(a) - rank(b) || size(b) - size(a)).slice(0, MAX_BARS);
  const highest = Math.max(0, ...rows.flatMap(({ cells }) => shown.map((at) => cells[at]?.value ?? 0)));
  return (
    <>
      <dl className={style.bars}>
        {[...rows.entries()].map(([key, row]) => (
          <div key={key}>
            <dt>{formatHeading(row.heading, card.by)}</dt>
            <dd>
              {shown.map((at, series) => (
                <div key={at}>
                  <i
                    style={{
                      ...seriesColourStyle(series),
                      ...shareStyle((row.cells[at]?.value ?? 0) / (highest || 1)),
                    }}
                  />
                  <span>
                    <CellMetric of={of} row={row} at={at} withBase />
                  </span>
                </div>
              ))}
            </dd>
          </div>
        ))}
      </dl>
      {card.split !== undefined && <Legend names={shown.map((at) => formatHeading(result.columns[at], card.split))} />}
      {(isCut || rows.length < all.length) && <TruncationNote />}
    </>
  );
}

/** A funnel's first two columns are the count and its share of the first step. The others describe the step. */
function FunnelChart(of: ComputedCard) {
  const { rows, columns } = of.result;
  return (
    <ol className={style.funnel}>
      {[...rows.entries()].map(([step, row]) => (
        <li key={step}>
          <div className={style.step}>
            <span>{row.heading?.label}</span>
            <b>
              <LinkedValue of={of} row={row} at={0} />
            </b>
            <MutedText>{formatWithUnit(row.cells[1]?.value ?? 0, CardUnit.SHARE, columns[1]?.format)}</MutedText>
          </div>
          <div className={style.track}>
            <i style={{ ...seriesColourStyle(0), ...shareStyle(row.cells[1]?.value ?? 0) }} />
          </div>
          <p className={style.details}>
            <PeriodChange of={of} row={row} at={0} />
            {[...columns.entries()].map(
              ([at, { label }]) =>
                at > 1 &&
                row.cells[at]?.value !== undefined && (
                  <span key={at}>
                    {label}: <LinkedValue of={of} row={row} at={at} />
                  </span>
                ),
            )}
          </p>
        </li>
      ))}
    </ol>
  );
}

/** Names the group that converts best, which may be too small to be in the chart. */
function BestGroupNote({ groups, lastStep }: { groups: readonly CardRow[]; lastStep: number }) {
  const countAt = ({ cells }: CardRow, step: number) => cells[step]?.value ?? 0;
  const rate = (row: CardRow) => countAt(row, lastStep) / (countAt(row, 0) || 1);
  const [best] = groups.toSorted((a, b) => rate(b) - rate(a));
  if (!best || lastStep === 0 || rate(best) === 0) return null;
  return (
    <p className={style.note}>
      Highest rate in the table: {formatHeading(best.heading)}, with {formatPercent(rate(best), 1)} of{" "}
      {formatNumber(countAt(best, 0))}.
    </p>
  );
}

/** A split funnel has a row for each group and starts with a column for each step. Bars are shares of the group's first step. */
function SplitFunnel(of: ComputedCard) {
  const { card, result } = of;
  const groups = result.rows.filter(({ heading }) => !isTotal(heading));
  const named = groups.filter(({ heading }) => heading?.kind !== CardHeadingKind.REMAINDER);
  // Versions are listed oldest first, and the newest matter most.
  const ranked =
    card.split === "version"
      ? named.toReversed()
      : named.toSorted((a, b) => (b.cells[0]?.value ?? 0) - (a.cells[0]?.value ?? 0));
  const shown = named.filter((row) => ranked.indexOf(row) < MAX_SERIES);
  const steps = result.columns.slice(0, card.steps?.length);
  const rate = result.columns[steps.length]?.format;
  return (
    <>
      <dl className={`${style.bars} ${style.split}`}>
        {[...steps.entries()].map(([at, { label }]) => (
          <div key={at}>
            <dt>{label}</dt>
            <dd>
              {[...shown.entries()].map(([series, row]) => {
                const share = (row.cells[at]?.value ?? 0) / (row.cells[0]?.value || 1);
                return (
                  <div key={series} role="group" aria-label={`${label}, ${formatHeading(row.heading)}`}>
                    <i style={{ ...seriesColourStyle(series), ...shareStyle(share) }} />
                    <span>
                      <LinkedValue of={of} row={row} at={at} />
                      {at > 0 && <MutedText> ({formatWithUnit(share, CardUnit.SHARE, rate)})</MutedText>}
                      <PeriodChange of={of} row={row} at={at} />
                    </span>
                  </div>
                );
              })}
            </dd>
          </div>
        ))}
      </dl>
      <Legend names={shown.map(({ heading }) => formatHeading(heading))} />
      {shown.length < named.length && <BestGroupNote groups={named} lastStep={steps.length - 1} />}
      {shown.length < groups.length && <TruncationNote />}
    </>
  );
}

/** The time to convert has a row for each range of times, which starts with its count and share. The total has the median too. */
function TimeToConvertHistogram(of: ComputedCard) {
  const { columns } = of.result;
  const all = of.result.rows.find(({ heading }) => isTotal(heading));
  const rows = of.result.rows.filter(({ heading }) => !isTotal(heading));
  const highest = Math.max(1, ...rows.map(({ cells }) => cells[0]?.value ?? 0));
  return (
    <>
      <dl className={`${style.bars} ${style.histogram}`}>
        {rows.map((row) => (
          <div key={row.heading?.label}>
            <dt>{row.heading?.label}</dt>
            <dd>
              <div>
                <i style={{ ...seriesColourStyle(0), ...shareStyle((row.cells[0]?.value ?? 0) / highest) }} />
                <span>
                  <LinkedValue of={of} row={row} at={0} />
                  {Boolean(row.cells[1]?.value) && (
                    <MutedText>
                      {" "}
                      ({formatWithUnit(row.cells[1]?.value ?? 0, CardUnit.SHARE, columns[1]?.format)})
                    </MutedText>
                  )}
                  <PeriodChange of={of} row={row} at={0} />
                </span>
              </div>
            </dd>
          </div>
        ))}
      </dl>
      {all && (
        <p className={`${style.note} ${style.details}`}>
          {[0, 3].map((at) => (
            <span key={at}>
              {columns[at]?.label}: <LinkedValue of={of} row={all} at={at} />
            </span>
          ))}
        </p>
      )}
    </>
  );
}

/** The average of all cohorts, which is the last row. Its first cell is their size, and the others are the periods. */
function RetentionCurve(of: ComputedCard) {
  const { rows, columns, metric } = of.result;
  const row = rows.find(({ heading }) => isTotal(heading));
  const cells = row?.cells.slice(1) ?? [];
  if (!row || cells.filter(({ value }) => value !== undefined).length < 2) return null;
  return (
    <LineChart
      label={`${metric}, as a curve`}
      places={columns.slice(1).map(({ label }) => label)}
      series={[{ name: formatHeading(row.heading), values: cells.map(({ value }) => value ?? null) }]}
      words={(value) => formatWithUnit(value, CardUnit.SHARE, columns[1]?.format)}
      tick={(value) => formatTick(value, CardUnit.SHARE)}
      partial={cells.map(({ incomplete }) => incomplete)}
      href={(_, at) => recordsRouteOf({ of, row, at: at + 1 })}
    />
  );
}

/** Whether a card is drawn, so that its table is a second view. */
export const hasChart = ({ type, by }: ComputedCard["card"]) =>
  ["bar", "line", "time_to_convert"].includes(type) ||
  (type === "funnel" && by === undefined) ||
  (type === "emails" && isTimeAxis(by));

function CardBody({ asTable, ...of }: ComputedCard & { asTable?: boolean }) {
  const { card, result } = of;
  const [first] = result.rows;
  if (card.type === "number" && first) {
    return (
      <div className={style.number}>
        {first.cells[0]?.value === undefined ? (
          <span>{first.cells[0]?.text || "–"}</span>
        ) : (
          <LinkedValue of={of} row={first} at={0} withBase />
        )}
        <PeriodChange of={of} row={first} at={0} />
        {result.terms.length > 0 && <FormulaTerms of={of} row={first} at={0} />}
      </div>
    );
  }
  if (
    result.rows.every(({ heading }) => isTotal(heading)) ||
    (card.type === "line" && chartedColumns(of).shown.length === 0)
  ) {
    return <p className={style.nothing}>Nothing to count for this period and these filters.</p>;
  }
  const hasIncomplete =
    result.columns.some(({ incomplete }) => incomplete) ||
    result.rows.some(
      ({ heading, cells }) =>
        heading?.incomplete || cells.some(({ incomplete, previous }) => incomplete || previous?.incomplete),
    );
  if (asTable || !hasChart(card)) {
    return (
      <>
        {card.type === "cohort" && !isLifetimeValue(card) && <RetentionCurve {...of} />}
        <CardTable {...of} />
        {hasIncomplete && <p className={style.note}>* Incomplete period.</p>}
      </>
    );
  }
  if (card.type === "funnel") return card.split === undefined ? <FunnelChart {...of} /> : <SplitFunnel {...of} />;
  if (card.type === "time_to_convert") return <TimeToConvertHistogram {...of} />;
  if (!isTimeAxis(card.by)) return <BarList {...of} />;
  return (
    <>
      <TimeChart {...of} />
      {hasIncomplete && <p className={style.note}>Incomplete periods are faded.</p>}
    </>
  );
}

/** The numbers come first, and the method is behind an icon. `bare` omits the caption, for pages whose controls replace it. */
export function CardView({ bare, ...props }: ComputedCard & { asTable?: boolean; bare?: boolean }) {
  const { error, warnings, notes, comparison } = props.result;
  const titles = useValueTitles();
  if (error !== "") {
    return (
      <div className={style.padded}>
        <Notice tone="bad">This card could not be computed: {error}</Notice>
      </div>
    );
  }
  const { card, result, filters = [] } = props;
  const { metric, scope } = cardCaption(
    card,
    result,
    filters.some(({ selected }) => selected.length > 0),
  );
  const hasTerms =
    hasSteps(card) || card.stages_of !== undefined || card.metric === "conversion" || card.metric === "drop_offs";
  return (
    <>
      <CardBody {...props} result={withTitledHeadings(card, withRankedEmailRows(card, result), titles)} />
      <p className={style.note}>
        {!bare && (
          <span>
            {metric} · {localiseDates(scope)}
          </span>
        )}{" "}
        {(notes.length > 0 || hasTerms) && (
          <Explanation>
            {notes.map((note) => (
              <span key={note}>{isProperty(note) ? `${note}.` : toSentence(note)}</span>
            ))}
            {hasTerms && glossaryLines}
          </Explanation>
        )}
      </p>
      {comparison && <p className={style.note}>{localiseDates(comparison.text)}.</p>}
      {warnings.map((warning) => (
        <p key={warning} className={`${style.note} ${style.warning}`}>
          Note: {warning}.
        </p>
      ))}
    </>
  );
}

export const ZoneNote = ({ result }: { result: RunDashboardResponse }) => (
  <p className={style.details}>Days, weeks and months are in {result.timeZone}, the workspace’s time zone.</p>
);

/** Says what a result leaves out. */
export const OmissionNotes = ({ result: { missingShards } }: { result: RunDashboardResponse }) =>
  missingShards.length > 0 && (
    <Notice tone="warn">
      These numbers are incomplete: {pluralise(missingShards.length, "shard is", "shards are")} unavailable. See{" "}
      <Link to={{ page: "cluster" }}>Cluster</Link>.
    </Notice>
  );
