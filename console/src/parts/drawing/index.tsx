// A journey as a drawing with its figures in it, or as a table of the same.
import { useCallback, useState } from "react";
import type { Journey, Rule } from "../../document";
import { Icon } from "../icon";
import { Canvas } from "./canvas";
import style from "./drawing.module.css";
import { JourneyTable } from "./table";
import type { Chosen, DrawingProps } from "./types";

export { triggers } from "./card";
export { figuresOf } from "./figures";
export type { Chosen, DrawingProps, Edits, Figures, Mark, Show, StageFigures } from "./types";

/** What is true in every stage, and so is no arrow: how one gets in, and what ends it from anywhere. */
export function Everywhere({ journey }: { journey: Journey }) {
  const title = (name: string) => journey.stages.find((s) => s.name === name)?.title ?? name;
  const anywhere = [
    ...journey.exit.map((r: Rule) => [r.text, `ends as ${r.outcome ?? "exited"}`] as const),
    ...journey.deadlines.map((d) => [d.text, d.to === undefined ? "ends as expired" : title(d.to)] as const),
  ];
  return (
    <dl className={style.everywhere}>
      {journey.entry.length > 0 && (
        <div>
          <dt>Begins with</dt>
          <dd>{journey.entry.map((r) => r.text).join(" · ")}</dd>
        </div>
      )}
      {anywhere.length > 0 && (
        <div>
          <dt>From anywhere</dt>
          {anywhere.map(([text, where]) => (
            <dd key={`${text} ${where}`}>
              {text} <Icon name="arrow" size={12} /> {where}
            </dd>
          ))}
        </div>
      )}
    </dl>
  );
}

export function Drawing(props: DrawingProps) {
  const { journey, as = "drawing", onSelect } = props;
  const [own, setOwn] = useState<Chosen>();
  const choose = useCallback(
    (chosen: Chosen | undefined) => {
      setOwn(chosen);
      onSelect?.(chosen);
    },
    [onSelect],
  );
  const selected = onSelect ? props.selected : own;
  return (
    <div className={style.drawing}>
      <Everywhere journey={journey} />
      {as === "table" ? (
        <JourneyTable {...props} selected={selected} />
      ) : (
        <Canvas {...props} selected={selected} choose={choose} />
      )}
    </div>
  );
}
