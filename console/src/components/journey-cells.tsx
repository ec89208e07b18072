// Table cells that summarise a journey: where its customers are, its recent entries and its conversion rate.
import { Link, type Route } from "../routing";
import { SegmentBar, Sparkline } from "./chart/small";
import { pluralise, formatNumber, formatPercent } from "../format/numbers";
import style from "./journey-cells.module.css";
import { MutedText, ScreenReaderText } from "./text";

/** The number of stages that are named under the bar. One more is named if it is the only other one. */
const MAX_NAMED_STAGES = 2;

interface StageBarProps {
  journey: string;
  /** In the journey's order. */
  stages: readonly { stage: string; here: bigint; end: boolean }[];
  titleOf: (stage: string) => string;
}

/** The customers in progress, by stage. Later stages are darker. */
export function StageBar({ journey, stages, titleOf }: StageBarProps) {
  const occupied = stages
    .filter(({ end, here }) => !end && here > 0n)
    .map(({ stage, here }, at, all) => ({
      key: stage,
      value: Number(here),
      name: titleOf(stage),
      colour: `color-mix(in srgb, var(--in-progress) ${35 + (65 * (at + 1)) / all.length}%, var(--surface))`,
    }));
  const fullest = occupied.toSorted((a, b) => b.value - a.value);
  const others = fullest.length > MAX_NAMED_STAGES + 1 ? fullest.slice(MAX_NAMED_STAGES) : [];
  const stageRecordsRoute = (stage: string[]): Route => ({
    page: "executions",
    filter: { journey: [journey], stage, status: ["active", "held"] },
  });
  return (
    <span className={style.cell}>
      <SegmentBar segments={occupied.map((one) => ({ ...one, title: `${one.name}: ${formatNumber(one.value)}` }))}>
        <span className={style.stages}>
          {occupied
            .filter((one) => !others.includes(one))
            .map(({ key, name, value, colour }) => (
              <Link key={key} to={stageRecordsRoute([key])}>
                <i style={{ background: colour }} />
                {name} <b>{formatNumber(value)}</b>
              </Link>
            ))}
          {others.length > 0 && (
            <Link to={stageRecordsRoute(others.map(({ key }) => key))}>
              Other stages <b>{formatNumber(others.reduce((sum, { value }) => sum + value, 0))}</b>
            </Link>
          )}
          {occupied.length === 0 && "No one in progress"}
        </span>
      </SegmentBar>
    </span>
  );
}

/** `entries` has one value for each day. */
export function EntryTrend({ entries }: { entries: readonly number[] }) {
  const label = `Entries per day over ${pluralise(entries.length, "day")}, at most ${formatNumber(Math.max(0, ...entries))}`;
  return <Sparkline values={entries} label={label} />;
}

interface SuccessRate {
  measure: "goal" | "converted";
  successes: bigint;
  entries: bigint;
  mayBeLow: boolean;
}

/** Reads as "33% (1 of 3)". A journey that does not measure success has no `rate`. */
export function ConversionRate({ rate }: { rate: SuccessRate | undefined }) {
  if (!rate || rate.entries === 0n) return <MutedText>–</MutedText>;
  const { measure, successes, entries, mayBeLow } = rate;
  return (
    <span className={style.rate}>
      <b data-converted={successes > 0n}>{formatPercent(successes, entries)}</b>{" "}
      <small>
        <ScreenReaderText>(</ScreenReaderText>
        {mayBeLow && "at least "}
        {formatNumber(successes)} of {formatNumber(entries)}
        {measure === "goal" && " reached the goal"}
        <ScreenReaderText>)</ScreenReaderText>
      </small>
    </span>
  );
}
