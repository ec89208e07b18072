// Draws a journey as steps, from top to bottom.
import { type KeyboardEvent, useEffect, useMemo, useRef } from "react";
import { useWording } from "../api/signals/wording";
import { type FlowBox, type FlowStep, findStep, isStep, listParts } from "../document/steps/flow";
import { layOutFlow } from "../document/steps/layout";
import { describeStep } from "../document/steps/words";
import { parseTemplate } from "../email/draft";
import { useSavedTemplates } from "../email/thumbnail";
import { Arrows } from "./arrows";
import { BoxContent } from "./cards";
import { type StepsCanvasProps, StepsContext } from "./context";
import style from "./steps.module.css";
import { findCurrentBox } from "./test-route";
import { useSizes } from "./use-sizes";

/** The title of the step before or after the one that has the focus, in reading order. */
function findNextTitle(canvas: HTMLElement, key: string): HTMLElement | undefined {
  const by = { ArrowDown: 1, ArrowUp: -1 }[key];
  if (by === undefined) return undefined;

  const titles = [...canvas.querySelectorAll<HTMLElement>("[data-step]")];
  const focused = document.activeElement ?? canvas;
  if (focused === canvas) return titles.find((title) => title.hasAttribute("aria-current")) ?? titles[0];

  const side = by > 0 ? Node.DOCUMENT_POSITION_FOLLOWING : Node.DOCUMENT_POSITION_PRECEDING;
  return titles.filter((title) => focused.compareDocumentPosition(title) & side).at(by > 0 ? 0 : -1);
}

const scrollTo = (frame: HTMLElement | null, selector: string) =>
  frame?.querySelector(selector)?.scrollIntoView({ block: "nearest", inline: "nearest" });

function useCardText({ workspace, journey, unsavedEmails }: StepsCanvasProps) {
  const wording = useWording(workspace, journey.definition);
  const templates = useSavedTemplates(workspace);
  const subjectOf = (template: string) =>
    (!unsavedEmails?.has(template) && templates?.find(({ name }) => name === template)?.subject) ||
    parseTemplate(unsavedEmails?.get(template) ?? "").subject;
  return { wording, describe: (step: FlowStep) => describeStep(step, wording, subjectOf) };
}

export function StepsCanvas(props: StepsCanvasProps) {
  const { journey, flow, selected, route, editing, problems = [] } = props;
  const frame = useRef<HTMLDivElement>(null);
  const { room, heights } = useSizes(frame, flow);
  const layout = useMemo(() => layOutFlow(flow, room, ({ id }) => heights[id] ?? 0), [flow, room, heights]);
  const isSettled = room > 0 && layout.boxes.every(({ box }) => box.id in heights);

  const parts = useMemo(() => listParts(flow), [flow]);
  const text = useCardText(props);
  const stepsWithProblems = problems.map(({ path }) => findStep(flow, path) ?? findStep(flow, path.slice(0, 2)));
  const problemsOf = (box: FlowBox) => problems.filter((_, index) => stepsWithProblems[index] === box);

  const current = findCurrentBox(parts, route);
  const [selectedId, currentId] = [selected?.id, current?.id];
  useEffect(() => {
    if (isSettled && selectedId !== undefined) scrollTo(frame.current, "[data-selected]");
  }, [selectedId, isSettled]);
  useEffect(() => {
    if (isSettled && currentId !== undefined) scrollTo(frame.current, "[data-test-customer]");
  }, [currentId, isSettled]);

  const press = (event: KeyboardEvent<HTMLElement>) => {
    const id = event.target instanceof HTMLElement ? event.target.dataset["step"] : undefined;
    const step = parts.find((part) => part.id === id);
    const isHandled = isStep(step) && editing?.key(event.nativeEvent, step);
    const next = isHandled || event.altKey ? undefined : findNextTitle(event.currentTarget, event.key);
    next?.focus();
    if (isHandled || next) event.preventDefault();
  };

  return (
    // The canvas scrolls, so it takes the focus. The arrow keys then move it between the cards.
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-element-interactions
    <div
      className={style.canvas}
      role="group"
      aria-label={`Steps of ${journey.title}`}
      // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex
      tabIndex={0}
      onKeyDown={press}
      data-steps
    >
      {props.note !== undefined && <p className={style.note}>{props.note}</p>}
      <div ref={frame} data-settled={isSettled} data-old={props.isOld || undefined}>
        <div className={style.sheet} style={{ width: layout.width, height: layout.height }}>
          <Arrows layout={layout} />
          <StepsContext value={{ ...props, ...text, parts, current, problemsOf }}>
            {layout.boxes.map(({ box, x, y, width }) => (
              <div key={box.id} className={style.box} style={{ left: x, top: y, width }} data-box={box.id}>
                <BoxContent box={box} />
              </div>
            ))}
          </StepsContext>
        </div>
      </div>
    </div>
  );
}
