// Charts that fit in a table cell or under a number.
import style from "./small.module.css";

/** The shape of a series, scaled from zero to its own maximum. Without a `label` it is decoration. */
export function Sparkline({ values, label, colour }: { values: readonly number[]; label?: string; colour?: string }) {
  if (values.length < 2) return null;
  const most = Math.max(1, ...values);
  const line = values.map((value, at) => `${(100 * at) / (values.length - 1)},${29 - (27 * value) / most}`).join("L");
  return (
    <svg
      className={style.sparkline}
      style={{ color: colour }}
      viewBox="0 0 100 30"
      preserveAspectRatio="none"
      {...(label === undefined ? { "aria-hidden": true } : { role: "img", "aria-label": label })}
    >
      {label && <title>{label}</title>}
      <path d={`M0,30L${line}L100,30Z`} />
      <path d={`M${line}`} />
    </svg>
  );
}

export interface Segment {
  key: string;
  value: number;
  colour: string;
}

/** Parts of a whole, side by side. It is decoration, so the numbers must stand beside it. */
export function SegmentBar({ segments }: { segments: readonly Segment[] }) {
  return (
    <span className={style.segments}>
      <span className={style.bar} aria-hidden>
        {segments.map(
          ({ key, value, colour }) => value > 0 && <span key={key} style={{ flexGrow: value, background: colour }} />,
        )}
      </span>
    </span>
  );
}
