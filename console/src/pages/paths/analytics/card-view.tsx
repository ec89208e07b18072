// Draws a computed card as its type asks, or as a table.
import { Link } from "../../../routing";
import { CardHeadingKind, CardUnit, type RunDashboardResponse } from "../../../api/analytics/dashboards";
import { Explanation, Notice, Quiet, termLines } from "../../../components";
import { colourOf, Legend, type Series } from "../../../components/chart/axes";
import { Bars } from "../../../components/chart/bars";
import { Lines } from "../../../components/chart/lines";
import { many } from "../../../format/numbers";
import { sentence } from "../../../format/states";
import { periodName, withDates } from "../../../format/times";
import style from "./analytics.module.css";
import { hasSteps, isProperty, isTime } from "./cards";
import { CardTable, Change, type Computed, Figure, isTotal, labelOf, linkOf, shareStyle, Terms, Value } from "./cells";
import { format, formatIn, tick } from "./formats";

/** The number of series that colours can tell apart. */
const mostSeries = 5;
/** The most categories in a bar chart. */
const mostBars = 12;

/** The indexes of the columns that a chart draws, and how many it leaves out. */
function seriesOf({ card, result }: Computed) {
  // Column 0 of an emails card is the number sent. Chart only the four rates that follow it.
  if (card.type === "emails") return { shown: [1, 2, 3, 4], isCut: false };
  const all = [...result.columns.entries()].filter(([, heading]) => !isTotal(heading));
  const named = all.filter(([, { kind }]) => kind !== CardHeadingKind.REMAINDER).map(([at]) => at);
  const isOverTime = all.some(([, { kind }]) => kind === CardHeadingKind.TIME);
  const shown = isOverTime ? named.slice(-mostSeries) : named.slice(0, mostSeries);
  return { shown, isCut: shown.length < all.length };
}

const Cut = () => (
  <p className={style.note}>The chart shows only part of the data. Switch to the table to see it all.</p>
);

function OverTime(of: Computed) {
  const { card, result } = of;
  // The remainder is not a period, so it is never a point on the axis.
  const rows = result.rows.filter(({ heading }) => !isTotal(heading) && heading?.kind !== CardHeadingKind.REMAINDER);
  const { shown, isCut } = seriesOf(of);
  const isRates = card.type === "emails";
  const unit = isRates ? CardUnit.SHARE : (result.rows.at(-1)?.cells.at(-1)?.unit ?? CardUnit.COUNT);
  const series: Series[] = shown.map((at) => ({
    name: labelOf(result.columns[at], card.split),
    values: rows.map(({ cells }) => cells[at]?.value ?? null),
  }));
  // Draw the earlier period only for a single series. With several, the lines would be hard to tell apart.
  const isCompared = Boolean(result.comparison?.period);
  const hasEarlier = isCompared && shown.length === 1;
  if (hasEarlier) {
    series.push({
      name: "Earlier period",
      values: rows.map(({ cells }) => cells[shown[0] ?? 0]?.previous?.value ?? null),
      partial: rows.map(({ cells }) => cells[shown[0] ?? 0]?.previous?.incomplete === true),
      places: rows.map(({ heading }) => periodName(heading?.previousLabel ?? "") || labelOf(heading, card.by)),
    });
  }
  const short = rows.map(({ heading }) => labelOf(heading, card.by, true));
  // Without the year, a period that spans several would be ambiguous.
  const isOneYear = new Set(rows.map(({ heading }) => heading?.label.slice(0, 4))).size <= 1;
  const ticks = isOneYear ? short : rows.map(({ heading }) => labelOf(heading, card.by).replace("Week of ", ""));
  const Chart = card.type === "bar" ? Bars : Lines;
  return (
    <>
      <Chart
        label={`${result.metric}, as ${card.type === "bar" ? "bars" : "lines"}`}
        places={ticks}
        series={series}
        words={(value) => formatIn(card, value, unit, result.columns.at(isRates ? 1 : -1)?.format)}
        tick={(value) => tick(value, unit)}
        partial={rows.map(({ heading }) => heading?.incomplete === true)}
        href={(index, place) => {
          const [row, isEarlier] = [rows[place], hasEarlier && index === 1];
          return row && linkOf({ of, row, at: shown[isEarlier ? 0 : index] ?? 0, isEarlier });
        }}
      />
      {isCompared && !hasEarlier && <p className={style.note}>Switch to the table to see the comparison.</p>}
      {result.terms.length > 0 && (
        <p className={style.note}>Switch to the table to see the formula’s terms and open their records.</p>
      )}
      {(isCut || rows.length < result.rows.length - 1) && <Cut />}
    </>
  );
}

function BarList(of: Computed) {
  const { card, result } = of;
  const all = result.rows.filter(({ heading }) => !isTotal(heading));
  const { shown, isCut } = seriesOf(of);
  const size = ({ cells }: (typeof all)[number]) => cells.at(-1)?.value ?? 0;
  const rows = all.toSorted((a, b) => size(b) - size(a)).slice(0, mostBars);
  const highest = Math.max(0, ...rows.flatMap(({ cells }) => shown.map((at) => cells[at]?.value ?? 0)));
  return (
    <>
      <dl className={style.bars}>
        {[...rows.entries()].map(([key, row]) => (
          <div key={key}>
            <dt>{labelOf(row.heading, card.by)}</dt>
            <dd>
              {shown.map((at, series) => (
                <div key={at}>
                  <i style={{ ...colourOf(series), ...shareStyle((row.cells[at]?.value ?? 0) / (highest || 1)) }} />
                  <span>
                    <Figure of={of} row={row} at={at} withBase />
                  </span>
                </div>
              ))}
            </dd>
          </div>
        ))}
      </dl>
      {card.split !== undefined && <Legend names={shown.map((at) => labelOf(result.columns[at], card.split))} />}
      {(isCut || rows.length < all.length) && <Cut />}
    </>
  );
}

/** A funnel's first two columns are the count and its share of the first step. The others describe the step. */
function Funnel(of: Computed) {
  const { rows, columns } = of.result;
  return (
    <ol className={style.funnel}>
      {[...rows.entries()].map(([step, row]) => (
        <li key={step}>
          <div className={style.step}>
            <span>{row.heading?.label}</span>
            <b>
              <Value of={of} row={row} at={0} />
            </b>
            <Quiet>{format(row.cells[1]?.value ?? 0, CardUnit.SHARE, columns[1]?.format)}</Quiet>
          </div>
          <div className={style.track}>
            <i style={{ ...colourOf(0), ...shareStyle(row.cells[1]?.value ?? 0) }} />
          </div>
          <p className={style.details}>
            <Change of={of} row={row} at={0} />
            {[...columns.entries()].map(
              ([at, { label }]) =>
                at > 1 &&
                row.cells[at]?.value !== undefined && (
                  <span key={at}>
                    {label}: <Value of={of} row={row} at={at} />
                  </span>
                ),
            )}
          </p>
        </li>
      ))}
    </ol>
  );
}

/** A split funnel has a row for each group and starts with a column for each step. Bars are shares of the group's first step. */
function SplitFunnel(of: Computed) {
  const { card, result } = of;
  const groups = result.rows.filter(({ heading }) => !isTotal(heading));
  const named = groups.filter(({ heading }) => heading?.kind !== CardHeadingKind.REMAINDER);
  // Versions are listed oldest first, and the newest matter most.
  const ranked =
    card.split === "version"
      ? named.toReversed()
      : named.toSorted((a, b) => (b.cells[0]?.value ?? 0) - (a.cells[0]?.value ?? 0));
  const shown = named.filter((row) => ranked.indexOf(row) < mostSeries);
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
                  <div key={series} role="group" aria-label={`${label}, ${labelOf(row.heading)}`}>
                    <i style={{ ...colourOf(series), ...shareStyle(share) }} />
                    <span>
                      <Value of={of} row={row} at={at} />
                      {at > 0 && <Quiet> ({format(share, CardUnit.SHARE, rate)})</Quiet>}
                      <Change of={of} row={row} at={at} />
                    </span>
                  </div>
                );
              })}
            </dd>
          </div>
        ))}
      </dl>
      <Legend names={shown.map(({ heading }) => labelOf(heading))} />
      {shown.length < groups.length && <Cut />}
    </>
  );
}

/** The time to convert has a row for each range of times, which starts with its count and share. The total has the median too. */
function Histogram(of: Computed) {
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
                <i style={{ ...colourOf(0), ...shareStyle((row.cells[0]?.value ?? 0) / highest) }} />
                <span>
                  <Value of={of} row={row} at={0} />
                  {Boolean(row.cells[1]?.value) && (
                    <Quiet> ({format(row.cells[1]?.value ?? 0, CardUnit.SHARE, columns[1]?.format)})</Quiet>
                  )}
                  <Change of={of} row={row} at={0} />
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
              {columns[at]?.label}: <Value of={of} row={all} at={at} />
            </span>
          ))}
        </p>
      )}
    </>
  );
}

/** The average of all cohorts, which is the last row. Its first cell is their size, and the others are the periods. */
function Curve(of: Computed) {
  const { rows, columns, metric } = of.result;
  const row = rows.find(({ heading }) => isTotal(heading));
  const cells = row?.cells.slice(1) ?? [];
  if (!row || cells.filter(({ value }) => value !== undefined).length < 2) return null;
  return (
    <Lines
      label={`${metric}, as a curve`}
      places={columns.slice(1).map(({ label }) => label)}
      series={[{ name: labelOf(row.heading), values: cells.map(({ value }) => value ?? null) }]}
      words={(value) => format(value, CardUnit.SHARE, columns[1]?.format)}
      tick={(value) => tick(value, CardUnit.SHARE)}
      partial={cells.map(({ incomplete }) => incomplete)}
      href={(_, at) => linkOf({ of, row, at: at + 1 })}
    />
  );
}

/** Whether a card is drawn, so that its table is a second view. */
export const isDrawn = ({ type, by }: Computed["card"]) =>
  ["bar", "line", "time_to_convert"].includes(type) ||
  (type === "funnel" && by === undefined) ||
  (type === "emails" && isTime(by));

function Body({ asTable, ...of }: Computed & { asTable?: boolean }) {
  const { card, result } = of;
  const [first] = result.rows;
  if (card.type === "number" && first) {
    return (
      <div className={style.number}>
        {first.cells[0]?.value === undefined ? <span>–</span> : <Value of={of} row={first} at={0} withBase />}
        <Change of={of} row={first} at={0} />
        {result.terms.length > 0 && <Terms of={of} row={first} at={0} />}
      </div>
    );
  }
  if (
    result.rows.every(({ heading }) => isTotal(heading)) ||
    (card.type === "line" && seriesOf(of).shown.length === 0)
  ) {
    return <p className={style.nothing}>Nothing to count for this period and these filters.</p>;
  }
  const hasIncomplete =
    result.columns.some(({ incomplete }) => incomplete) ||
    result.rows.some(
      ({ heading, cells }) =>
        heading?.incomplete || cells.some(({ incomplete, previous }) => incomplete || previous?.incomplete),
    );
  if (asTable || !isDrawn(card)) {
    return (
      <>
        {card.type === "cohort" && <Curve {...of} />}
        <CardTable {...of} />
        {hasIncomplete && <p className={style.note}>* Incomplete period.</p>}
      </>
    );
  }
  if (card.type === "funnel") return card.split === undefined ? <Funnel {...of} /> : <SplitFunnel {...of} />;
  if (card.type === "time_to_convert") return <Histogram {...of} />;
  if (!isTime(card.by)) return <BarList {...of} />;
  return (
    <>
      <OverTime {...of} />
      {hasIncomplete && <p className={style.note}>Incomplete periods are faded.</p>}
    </>
  );
}

/** The numbers come first, and the method is behind an icon. `bare` omits the caption, for pages whose controls replace it. */
export function CardView({ bare, ...props }: Computed & { asTable?: boolean; bare?: boolean }) {
  const { error, warnings, notes, metric, scope, comparison } = props.result;
  if (error !== "") {
    return (
      <div className={style.padded}>
        <Notice tone="bad">This card could not be computed: {error}</Notice>
      </div>
    );
  }
  const { card } = props;
  const hasTerms =
    hasSteps(card) || card.stages_of !== undefined || card.metric === "conversion" || card.metric === "drop_offs";
  return (
    <>
      <Body {...props} />
      <p className={style.note}>
        {!bare && (
          <span>
            {metric} · {withDates(scope)}
          </span>
        )}{" "}
        {(notes.length > 0 || hasTerms) && (
          <Explanation>
            {notes.map((note) => (
              <span key={note}>{isProperty(note) ? `${note}.` : sentence(note)}</span>
            ))}
            {hasTerms && termLines}
          </Explanation>
        )}
      </p>
      {comparison && <p className={style.note}>{withDates(comparison.text)}.</p>}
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
export const Omissions = ({ result: { missingShards, dropped } }: { result: RunDashboardResponse }) => (
  <>
    {missingShards.length > 0 && (
      <Notice tone="warn">
        These numbers are incomplete: {many(missingShards.length, "shard is", "shards are")} unavailable. See{" "}
        <Link to={{ page: "cluster" }}>Cluster</Link>.
      </Notice>
    )}
    {dropped > 0n && (
      <Notice tone="warn">
        Excludes {many(dropped, "older event")}: nodes of earlier releases read only 4,096 per customer.
      </Notice>
    )}
  </>
);
