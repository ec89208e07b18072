// Activities and whole paths as small coloured blocks.
import type { CSSProperties, ReactNode } from "react";
import { Icon, ScreenReaderText } from "../../components";
import { type ActivityNames, collapseRepeats } from "./names";
import style from "./paths.module.css";

export function PathStep({ name, names, children }: { name: string; names: ActivityNames; children?: ReactNode }) {
  return (
    <span className={style.step} style={{ "--own": names.colour(name) } as CSSProperties} title={name}>
      <span>{names.title(name)}</span>
      {children}
    </span>
  );
}

/** A path in rows that wrap. */
export function PathSteps({ path, names }: { path: readonly string[]; names: ActivityNames }) {
  return (
    <span className={style.steps}>
      {collapseRepeats(path).map(({ name, times }, at) => (
        // A path's steps are never reordered, so the index is a stable key.
        // oxlint-disable-next-line react/no-array-index-key
        <PathStep key={at} name={name} names={names}>
          {times > 1 && <b>×{times}</b>}
          <ScreenReaderText>, </ScreenReaderText>
        </PathStep>
      ))}
    </span>
  );
}

/** A figure with a bar below it. */
export const ShareBar = ({ of, children }: { of: number; children: ReactNode }) => (
  <span className={style.share} style={{ "--share": of } as CSSProperties}>
    {children}
  </span>
);

/** One activity and what comes next. */
export const StepPair = ({ from, to, names }: { from: string; to: string; names: ActivityNames }) => (
  <span className={style.steps}>
    <PathStep name={from} names={names} />
    <span className={style.then}>
      <Icon name="arrow" size={12} />
      <ScreenReaderText>, then </ScreenReaderText>
    </span>
    <PathStep name={to} names={names} />
  </span>
);
