// Draws a computed card as its type asks, or as a table.
import { Link } from "../../../address";
import { CardHeadingKind, CardUnit, type RunDashboardResponse } from "../../../api/dashboards";
import { Notice, Quiet } from "../../../components";
import { colourOf, Legend } from "../../../components/chart/axes";
import { Bars } from "../../../components/chart/bars";
import { Lines } from "../../../components/chart/lines";
import { decimal, many } from "../../../words/numbers";
import { withDates } from "../../../words/times";
import style from "./analytics.module.css";
import { isTime } from "./cards";
import { CardTable, type Computed, format, isTotal, labelOf, linkOf, shareStyle, Value } from "./cells";

/** The number of series that colours can tell apart. */
const mostSeries = 5;
/** The most categories in a bar chart. */
const mostBars = 12;

/** The indexes of the columns that a chart draws, and how many it leaves out. */
function seriesOf({ result }: Computed) {
  const all = [...result.columns.entries()].filter(([, heading]) => !isTotal(heading));
  const named = all.filter(([, { kind }]) => kind !== CardHeadingKind.REMAINDER).map(([at]) => at);
  const isOverTime = all.some(([, { kind }]) => kind === CardHeadingKind.TIME);
  const shown = isOverTime ? named.slice(-mostSeries) : named.slice(0, mostSeries);
  return { shown, isCut: shown.length < all.length };
}

const Cut = () => <p className={style.note}>The chart leaves out some rows or columns. The table has all of them.</p>;

function OverTime(of: Computed) {
  const { card, result } = of;
  // The remainder is not a period, so it is never a point on the axis.
  const rows = result.rows.filter(({ heading }) => !isTotal(heading) && heading?.kind !== CardHeadingKind.REMAINDER);
  const { shown, isCut } = seriesOf(of);
  const unit = rows[0]?.cells[0]?.unit ?? CardUnit.COUNT;
  const isAmount = unit === CardUnit.NUMBER || unit === CardUnit.COUNT;
  const short = rows.map(({ heading }) => labelOf(heading, card.by, true));
  // Without the year, a period that spans several would be ambiguous.
  const isOneYear = new Set(rows.map(({ heading }) => heading?.label.slice(0, 4))).size <= 1;
  const ticks = isOneYear ? short : rows.map(({ heading }) => labelOf(heading, card.by).replace("Week of ", ""));
  const Chart = card.type === "line" ? Lines : Bars;
  return (
    <>
      <Chart
        label={`${result.metric}, as ${card.type}s`}
        places={ticks}
        series={shown.map((at) => ({
          name: labelOf(result.columns[at], card.split),
          values: rows.map(({ cells }) => cells[at]?.value ?? null),
        }))}
        words={(value) => format(value, unit)}
        tick={(value) => (isAmount && Math.abs(value) >= 1_000_000 ? `${decimal(value / 1_000_000)}M` : undefined)}
        partial={rows.map(({ heading }) => heading?.incomplete === true)}
        href={(series, at) => {
          const [row, column = 0] = [rows[at], shown[series]];
          return row && linkOf(of, row, column, row.cells[column]?.records);
        }}
      />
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
                    <Value of={of} row={row} at={at} withBase />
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
            <Quiet>{format(row.cells[1]?.value ?? 0, CardUnit.SHARE)}</Quiet>
          </div>
          <div className={style.track}>
            <i style={{ ...colourOf(0), ...shareStyle(row.cells[1]?.value ?? 0) }} />
          </div>
          <p className={style.details}>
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

/** Whether a card is drawn, so that its table is a second view. */
export const isDrawn = ({ type, by, split }: Computed["card"]) =>
  type === "bar" || type === "line" || (type === "funnel" && by === undefined && split === undefined);

function Body({ asTable, ...of }: Computed & { asTable?: boolean }) {
  const { card, result } = of;
  const [first] = result.rows;
  if (card.type === "number" && first) {
    return (
      <p className={style.number}>
        {first.cells[0]?.value === undefined ? "–" : <Value of={of} row={first} at={0} withBase />}
      </p>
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
    result.rows.some(({ heading, cells }) => heading?.incomplete || cells.some(({ incomplete }) => incomplete));
  if (asTable || !isDrawn(card)) {
    return (
      <>
        <CardTable {...of} />
        {hasIncomplete && <p className={style.note}>* Incomplete period.</p>}
      </>
    );
  }
  if (card.type === "funnel") return <Funnel {...of} />;
  if (!isTime(card.by)) return <BarList {...of} />;
  return (
    <>
      <OverTime {...of} />
      {hasIncomplete && <p className={style.note}>Faded values belong to incomplete periods.</p>}
    </>
  );
}

/** `bare` leaves out the line that says what is counted, for pages whose controls say it. */
export function CardView({ bare, ...props }: Computed & { asTable?: boolean; bare?: boolean }) {
  const { error, warnings, metric, scope } = props.result;
  if (error !== "") {
    return (
      <div className={style.padded}>
        <Notice tone="bad">This card could not be computed: {error}</Notice>
      </div>
    );
  }
  return (
    <>
      {!bare && (
        <p className={style.note}>
          {metric} · {withDates(scope)}
        </p>
      )}
      <Body {...props} />
      {warnings.map((warning) => (
        <p key={warning} className={`${style.note} ${style.warning}`}>
          Note: {warning}.
        </p>
      ))}
    </>
  );
}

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
      <Notice tone="warn">Excludes {many(dropped, "older event")}: only the latest 4,096 per customer are kept.</Notice>
    )}
  </>
);
