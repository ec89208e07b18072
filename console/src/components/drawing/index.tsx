// Shows a journey and its metrics as a diagram or a table.
import { lazy, Suspense, useCallback, useState } from "react";
import { humaniseId } from "../../document/labels";
import type { EntryRule, JourneyRule } from "../../document/model";
import { formatNumber } from "../../format/numbers";
import { Icon } from "../icon";
import { LoadingSkeleton } from "../text";
import { Canvas } from "./canvas";
import style from "./drawing.module.css";
import type { DiagramSelection, JourneyDiagramProps } from "./types";

export { diagramMetrics } from "./figures";
export { FullHeightContainer } from "./full-height";
export { actionIcons, triggerDisplay } from "./words";
export type {
  DiagramSelection,
  JourneyDiagramProps,
  EditCallbacks,
  InsertionPoint,
  DiagramMetrics,
  ProblemMarker,
  TestRoute,
  DisplayedMetric,
  StageMetrics,
} from "./types";

const JourneyTable = lazy(async () => ({ default: (await import("./table")).JourneyTable }));

/** The rules that apply to the whole journey and so have no arrow: entry triggers, exit rules and deadlines. */
function JourneyRules({ journey, edits, figures }: JourneyDiagramProps) {
  const title = (name: string) => journey.stages.find((s) => s.name === name)?.title ?? name;
  const item = ({ path, label }: JourneyRule, result?: string) => {
    const content = (
      <>
        {label}
        {result !== undefined && (
          <>
            {" "}
            <Icon name="arrow" size={12} /> {result}
          </>
        )}
      </>
    );
    return (
      <dd key={path.join(".")}>
        {edits ? (
          <button type="button" className={style.rule} onClick={() => edits.reveal(path)}>
            {content}
          </button>
        ) : (
          content
        )}
      </dd>
    );
  };
  const entry = (rule: EntryRule) => {
    const taken = figures?.entered?.get(rule.path.join("/"));
    const limit =
      rule.atMost && `${taken === undefined ? "first" : `${formatNumber(taken)} of`} ${formatNumber(rule.atMost)}`;
    const daily = rule.perDay && `up to ${formatNumber(rule.perDay)} a day`;
    const label = [rule.label, rule.period, limit, daily].filter(Boolean).join(", ");
    return item({ ...rule, label }, rule.stage && title(rule.stage));
  };
  const exit = (rule: (typeof journey.exit)[number]) => {
    const count = figures?.exited?.get(rule.outcome ?? "");
    // Exits are counted by outcome, so rules with the same one share a count.
    const rules = journey.exit.filter(({ outcome }) => outcome === rule.outcome).length;
    const note = count ? ` (${formatNumber(count)}${rules > 1 ? ` across ${rules} rules` : ""})` : "";
    return item(rule, humaniseId(rule.outcome ?? "exited") + note);
  };
  const groups = [
    ["Entry trigger", journey.entry.map(entry)],
    ["Exit rules", journey.exit.map(exit)],
    ["Deadline", journey.deadlines.map((rule) => item(rule, rule.to === undefined ? "Expired" : title(rule.to)))],
  ] as const;
  return (
    <dl className={style.everywhere}>
      {groups.map(
        ([name, items]) =>
          items.length > 0 && (
            <div key={name}>
              <dt>{name}</dt>
              {items}
            </div>
          ),
      )}
    </dl>
  );
}

export function JourneyDiagram(props: JourneyDiagramProps) {
  const { as = "drawing", onSelect } = props;
  const [own, setOwn] = useState<DiagramSelection>();
  const choose = useCallback(
    (chosen: DiagramSelection | undefined) => {
      setOwn(chosen);
      onSelect?.(chosen);
    },
    [onSelect],
  );
  const selected = onSelect ? props.selected : own;
  return (
    <div className={style.drawing}>
      <JourneyRules {...props} />
      {props.note !== undefined && <p className={style.countsNote}>{props.note}</p>}
      {as === "table" ? (
        <Suspense fallback={<LoadingSkeleton />}>
          <JourneyTable {...props} selected={selected} />
        </Suspense>
      ) : (
        <Canvas {...props} selected={selected} choose={choose} />
      )}
    </div>
  );
}
