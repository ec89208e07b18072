import { formatPercent } from "../format/numbers";
import style from "./change.module.css";
import { ScreenReaderText } from "./text";

interface RelativeChangeProps {
  now: number | bigint;
  before: number | bigint;
  /** More is not better. */
  neutral?: boolean;
}

/** The change since an earlier period, if there is one. */
export function RelativeChange({ now, before, neutral }: RelativeChangeProps) {
  const change = Number(now) - Number(before);
  if (change === 0 || Number(before) === 0) return null;
  const isUp = change > 0;
  return (
    <>
      <span className={style.change} data-tone={neutral ? undefined : isUp ? "good" : "bad"}>
        <span aria-hidden>{isUp ? "↑" : "↓"}</span>
        <ScreenReaderText>{isUp ? "up" : "down"}</ScreenReaderText> {formatPercent(Math.abs(change), before)}
      </span>{" "}
    </>
  );
}
