// Table cells that summarise a journey: its recent entries and its conversion rate.
import { Sparkline } from "./chart/small";
import { pluralise, formatNumber, formatPercent } from "../format/numbers";
import style from "./journey-cells.module.css";
import { MutedText, ScreenReaderText } from "./text";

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
      <b>{formatPercent(successes, entries)}</b>{" "}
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
