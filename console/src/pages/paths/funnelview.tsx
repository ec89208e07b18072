// The funnel: who gets from step to step, and how soon.
import type { CSSProperties } from "react";
import { type Depth, type FunnelMode, Link, type WorkspaceRoute } from "../../address";
import { Choice, IconButton, Menu, Panel, Picker, Quiet, Shown } from "../../components";
import { number } from "../../words/numbers";
import { span } from "../../words/times";
import type { FunnelStep } from "../../api/path-reports";
import { usePathReports } from "../../api/paths";
import { customersBehind } from "./behind";
import { moved, secondsOf, suggested, usual, windows, windowWords } from "./funnel";
import { type Names, portion } from "./names";
import own from "./funnel.module.css";
import style from "./paths.module.css";
import { Step } from "./steps";
import type { ViewProps } from "./view";

const modes: readonly (readonly [FunnelMode, string])[] = [
  ["window", "Within a window"],
  ["loose", "Any time"],
  ["strict", "Consecutive"],
];

const explained: Record<FunnelMode, string> = {
  window: "Steps happen in this order within the window. Other events may come between them.",
  loose: "Steps happen in this order, with no time limit. Other events may come between them.",
  strict: "Each step directly follows the previous one.",
};

interface RowProps {
  row: FunnelStep;
  number: number;
  first: number;
  names: Names;
  last: boolean;
  hasWindow: boolean;
  move: (to: number) => void;
  remove: () => void;
  /** The condition of those who reached this step, or who stopped at it. */
  behind: (far: Depth) => WorkspaceRoute;
}

function Row({ row, number: at, first, names, last, hasWindow, move, remove, behind }: RowProps) {
  const name = row.step[0] ?? "";
  const title = names.title(name);
  const { reached, dropped, from_prev: before, from_first: begun } = row;
  const waiting = row.in_progress ?? 0;
  const lost = (dropped ?? 0) - waiting;
  const times = [
    before?.median !== undefined && `median ${span(before.median)}`,
    at > 2 && begun?.median !== undefined && `${span(begun.median)} after the first step`,
  ].filter(Boolean);
  return (
    <li>
      <div className={own.funnelHead}>
        <span className={own.order}>{at}</span>
        <Step name={name} names={names} />
        <span>
          <Link to={behind({ reached: at })} className="plain-link" title="View customers">
            <b>{number(reached)}</b>
          </Link>{" "}
          ({portion(reached, first)})
        </span>
        {times.length > 0 && <Quiet>{times.join(", ")}</Quiet>}
        <span className={own.tools}>
          <IconButton small icon="up" label={`Move ${title} up`} disabled={at === 1} onClick={() => move(at - 2)} />
          <IconButton small icon="down" label={`Move ${title} down`} disabled={last} onClick={() => move(at)} />
          <IconButton small icon="close" label={`Remove ${title}`} onClick={remove} />
        </span>
      </div>
      <div
        className={own.funnelBar}
        style={{ "--own": names.colour(name), "--share": first === 0 ? 0 : reached / first } as CSSProperties}
      />
      {dropped !== null && !last && (
        <p className={own.lost}>
          {dropped === 0 && "No drop-off."}
          {lost > 0 && (
            <>
              <Link to={behind({ lost: at })} className="plain-link" title="View customers">
                {names.count(lost)} dropped off
              </Link>
              , {portion(lost, reached)}.{" "}
            </>
          )}
          {waiting > 0 && (
            <>
              <Link to={behind({ in_progress: at })} className="plain-link" title="View customers">
                {names.count(waiting)} {hasWindow ? "still within the window" : "in progress"}
              </Link>
              , {portion(waiting, reached)}.
            </>
          )}
        </p>
      )}
    </li>
  );
}

export function FunnelView({ place, ranked, names, change }: ViewProps) {
  const { mode = "window", within = usual } = place;
  const steps = place.step ?? suggested(ranked);
  const seconds = secondsOf(within) ?? secondsOf(usual);
  const read = usePathReports(place, ["funnel"], { funnel: { steps, window_s: seconds, mode } }, { keep: 2 });
  const asked = { steps, ...(mode === "window" && { window_s: seconds }), ...(mode === "strict" && { strict: true }) };
  const set = (next: string[]) => change({ step: next.length > 0 ? next : undefined });
  return (
    <>
      <div className={style.bar}>
        <div className={style.controls}>
          <Choice
            label="Funnel mode"
            value={mode}
            options={modes}
            choose={(next) => change({ mode: next === "window" ? undefined : next })}
          />
          {mode === "window" && (
            <Picker
              label="Conversion window"
              value={within}
              options={[...new Set([...windows, within])].map((one) => ({ value: one, label: windowWords(one) }))}
              choose={(value) => change({ within: value === usual ? undefined : value })}
            />
          )}
        </div>
      </div>
      <p className={style.note}>
        {explained[mode]}
        {place.step === undefined && " These steps are suggested from a frequent path."}
      </p>
      <Panel>
        <Shown read={read}>
          {({ reports }) => {
            const rows = reports.funnel[0]?.steps ?? [];
            return (
              <ol className={own.funnel}>
                {rows.map((row, at) => (
                  <Row
                    // a step may be there twice
                    // oxlint-disable-next-line react/no-array-index-key
                    key={`${at} ${row.step.join()}`}
                    row={row}
                    number={at + 1}
                    first={rows[0]?.reached ?? 0}
                    names={names}
                    hasWindow={mode === "window"}
                    last={at === rows.length - 1}
                    move={(to) => set(moved(steps, at, to))}
                    behind={(far) => customersBehind(place, { funnel: { ...asked, ...far } })}
                    remove={() => set(steps.filter((_, other) => other !== at))}
                  />
                ))}
              </ol>
            );
          }}
        </Shown>
        <div className={style.controls}>
          <Menu
            label="Add a step"
            icon="plus"
            items={ranked.activities.map((name) => ({ label: names.title(name), run: () => set([...steps, name]) }))}
          >
            Add a step
          </Menu>
        </div>
      </Panel>
    </>
  );
}
