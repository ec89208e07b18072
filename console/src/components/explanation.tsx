// An icon that opens an explanation, and the definitions of the terms that all reports share.
import { type ReactNode, useId, useState } from "react";
import { IconButton } from "./button";
import style from "./explanation.module.css";

/** As in docs/measure/analytics.md. */
const glossaryTerms = [
  ["Entered", "Started a journey or path, or took a funnel’s first step."],
  ["Converted", "Ended a journey as converted, reached a path’s goal, or took a funnel’s last step."],
  [
    "Dropped off",
    "Ended, or ran out of time, without converting. A journey’s neutral end counts only in a funnel that it cuts short.",
  ],
  ["In progress", "Has not ended or run out of time."],
  [
    "Conversion rate",
    "The share of entries that converted or, if a journey’s goal is a signal, that reached it. Entries that were merged into another are not counted.",
  ],
] as const;

export const glossaryLines: readonly ReactNode[] = glossaryTerms.map(([term, meaning]) => (
  <span key={term}>
    <b>{term}:</b> {meaning}
  </span>
));

/** Each child is a paragraph. */
export function Explanation({ children = glossaryLines }: { children?: ReactNode }) {
  const id = useId();
  const [isOpen, setOpen] = useState(false);
  return (
    <span className={style.explanation}>
      <IconButton small icon="help" label="How this is counted" popoverTarget={id} />
      <span id={id} role="note" popover="auto" onToggle={({ newState }) => setOpen(newState === "open")}>
        {isOpen && children}
      </span>
    </span>
  );
}
