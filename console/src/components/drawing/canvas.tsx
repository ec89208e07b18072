import { ReactFlow, ReactFlowProvider, ViewportPortal, useReactFlow, useViewportStore } from "@xyflow/react";
import "@xyflow/react/dist/base.css";
import { type KeyboardEvent, type ReactNode, useEffect, useEffectEvent, useId, useMemo, useRef, useState } from "react";
import type { Stage } from "../../document";
import { formatNumber } from "../../format/numbers";
import { Icon } from "../icon";
import { LoadingSkeleton } from "../text";
import { Arrows } from "./arrows";
import { CardCallbacksContext, CardView } from "./card";
import style from "./drawing.module.css";
import { ROW_HEIGHT, CARD_WIDTH, buildJourneyGraph } from "./graph";
import { InsertButtons } from "./insert-buttons";
import { type Layout, PANE_MARGIN, type PaneSize } from "./layout";
import { Minimap } from "./map";
import { panDistance, SingleTabStop, usePane, useScrollChaining, type ZoomCommand, ZoomButtons } from "./pane";
import type { DiagramSelection, JourneyDiagramProps, DiagramMetrics } from "./types";
import { transitionCounts, useCardHandlers, useCards } from "./use-cards";
import { useLayout } from "./use-layout";
import { initialViewport, fitAllViewport } from "./viewport";
import { moveSelection } from "./walk";
import { describeActionWithCounts, describeEnd, triggerDisplay } from "./words";

/** Below this zoom, cards show only their titles, and below `MIN_TITLE_ZOOM` only their numbers. */
const MIN_DETAIL_ZOOM = 0.6;
const MIN_TITLE_ZOOM = 0.3;
const nodeTypes = { card: CardView };

function ZoomLevel({ children }: { children: ReactNode }) {
  const level = useViewportStore(({ transform: [, , zoom] }) =>
    zoom < MIN_TITLE_ZOOM ? "far" : zoom < MIN_DETAIL_ZOOM ? "middle" : "near",
  );
  const moving = useViewportStore(({ paneDragging }) => paneDragging);
  return (
    <div className={style.level} data-level={level} data-moving={moving}>
      {children}
    </div>
  );
}

type CanvasProps = JourneyDiagramProps & { choose: (chosen: DiagramSelection | undefined) => void };

function CanvasContent(props: CanvasProps) {
  const { journey, show, figures, counted = false, selected, choose, onOpen, route, edits, old } = props;
  const flow = useReactFlow();
  const frame = useRef<HTMLDivElement>(null);
  const tree = useRef<HTMLDivElement>(null);
  const trail = useRef<string[]>([]);
  const id = useId();
  const pane = usePane(frame);
  const editable = edits !== undefined;
  const graph = useMemo(() => buildJourneyGraph(journey, editable, counted), [journey, editable, counted]);
  const [drawing, setDrawing] = useState(false);
  const { layout, settled } = useLayout(graph, pane, drawing);

  useScrollChaining(frame, editable ? undefined : layout?.height);
  // An end stage may have no card, so the test customer is followed to the last stage that has one.
  const followed = route?.stages.findLast((name) => layout?.cards.has(name));

  // Resizing the pane restores the initial view, until the user pans or zooms.
  const moved = useRef(false);
  const initialView = useEffectEvent((laid: Layout, size: PaneSize) =>
    initialViewport(graph, laid, size, selected?.stage ?? followed),
  );
  useEffect(() => {
    if (!moved.current && layout && pane) void flow.setViewport(initialView(layout, pane));
  }, [flow, layout, pane]);

  const { nodes, boxes, guest } = useCards(props, graph, layout, pane);
  const acts = useCardHandlers(choose, props);

  const widths = useMemo(() => {
    if (show !== "flow" || !figures) return undefined;
    const counts = graph.arrows.map((a) => {
      const stage = journey.stages.find((s) => s.name === a.from);
      return [a.id, (stage && transitionCounts(stage, figures).get(a.way.number)) ?? 0] as const;
    });
    const most = Math.max(1, ...counts.map(([, count]) => count));
    return new Map(counts.map(([arrow, count]) => [arrow, 1 + (8 * count) / most]));
  }, [show, figures, graph, journey]);

  /** Pans just far enough to bring a card into view. */
  const reveal = (name: string) => {
    const at = layout?.cards.get(name);
    const card = graph.cards.find((c) => c.stage.name === name);
    if (!at || !card || !pane) return;
    const { x, y, zoom } = flow.getViewport();
    const dx = panDistance(at.x * zoom + x, CARD_WIDTH * zoom, pane.width, PANE_MARGIN);
    const dy = panDistance(at.y * zoom + y, card.height * zoom, pane.height, PANE_MARGIN);
    if (dx !== 0 || dy !== 0) void flow.setViewport({ x: x + dx, y: y + dy, zoom });
  };

  // A stage that was just added, or that a side panel has covered, may be out of view.
  const revealSelected = useEffectEvent(() => moved.current && selected && reveal(selected.stage));
  useEffect(() => {
    if (settled && pane?.width) revealSelected();
  }, [settled, pane?.width]);

  const follow = useEffectEvent((name: string) => {
    moved.current = true;
    reveal(name);
  });
  useEffect(() => {
    if (followed !== undefined) follow(followed);
  }, [followed]);

  const zoom = (how: ZoomCommand) => {
    moved.current = true;
    if (how === "all" && layout && pane) void flow.setViewport(fitAllViewport(layout, pane), { duration: 200 });
    else if (how === "full") void flow.zoomTo(1, { duration: 200 });
    else void (how === "in" ? flow.zoomIn({ duration: 120 }) : flow.zoomOut({ duration: 120 }));
  };

  const onKeyDown = (event: KeyboardEvent) => {
    if (edits?.key?.(event.nativeEvent)) {
      event.preventDefault();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const consumeEvent = () => {
      event.preventDefault();
      event.stopPropagation();
    };
    if (event.key === "0") zoom("all");
    else if (event.key === "1") zoom("full");
    else if (event.key === "+" || event.key === "=") zoom("in");
    else if (event.key === "-") zoom("out");
    else if (event.key === "Enter" && selected) onOpen?.(selected);
    else if (event.key === "Escape" && selected) choose(undefined);
    else {
      const next = moveSelection(journey, selected, event.key, event.shiftKey, trail.current);
      if (!next || (event.key.length === 1 && !event.key.startsWith("Arrow"))) return;
      if (!/^(?:Arrow|Home|End)/.test(event.key)) return;
      if (selected && next.stage !== selected.stage) trail.current = [...trail.current.slice(-50), selected.stage];
      choose(next);
      reveal(next.stage);
    }
    consumeEvent();
  };

  const chosenId =
    selected && journey.stages.some((s) => s.name === selected.stage)
      ? `${id}-${selected.stage}${selected.way === undefined ? "" : `-${selected.way}`}`
      : undefined;

  return (
    <div
      ref={frame}
      data-settled={settled}
      className={`${style.frame} ${old ? style.old : ""}`}
      // In the capture phase, so that a click which opens a form can move the focus there.
      onClickCapture={() => tree.current?.focus({ preventScroll: true })}
    >
      {/* The canvas is for pointer users. This hidden tree mirrors it for keyboards and screen readers. */}
      <div
        ref={tree}
        className={style.tree}
        role="tree"
        tabIndex={0}
        aria-label={`Stages of ${journey.title}`}
        aria-activedescendant={chosenId}
        onKeyDown={onKeyDown}
      >
        {journey.stages.map((stage, index) => (
          <StageAnnouncement
            key={`${index} ${stage.name}`}
            id={`${id}-${stage.name}`}
            stage={stage}
            journeyStages={journey.stages}
            figures={figures}
            selected={selected}
          />
        ))}
      </div>
      <CardCallbacksContext value={acts}>
        <ZoomLevel>
          <div className={style.seen} aria-hidden="true">
            {layout && pane ? (
              <ReactFlow
                defaultViewport={initialViewport(graph, layout, pane, selected?.stage ?? followed)}
                nodes={nodes}
                nodeTypes={nodeTypes}
                nodesDraggable={false}
                nodesConnectable={edits !== undefined}
                nodesFocusable={false}
                edgesFocusable={false}
                elementsSelectable={false}
                disableKeyboardA11y
                deleteKeyCode={null}
                selectionKeyCode={null}
                multiSelectionKeyCode={null}
                panActivationKeyCode={null}
                zoomActivationKeyCode={["Meta", "Control"]}
                zoomOnDoubleClick={false}
                panOnScroll
                onMoveStart={(event) => {
                  if (event) moved.current = true;
                }}
                connectionRadius={40}
                minZoom={0.05}
                maxZoom={1.5}
                onNodeClick={(_, node) => choose({ stage: node.id })}
                onNodeDoubleClick={(_, node) => onOpen?.({ stage: node.id })}
                onPaneClick={() => choose(undefined)}
                onConnectStart={() => setDrawing(true)}
                onConnectEnd={(_, { fromNode, fromHandle, toNode, isValid, from, to }) => {
                  setDrawing(false);
                  if (!edits || !fromNode || !fromHandle || (toNode && !isValid)) return;
                  // Treat a very short drag as a click, which creates no transition.
                  if (!toNode && (!from || !to || Math.hypot(to.x - from.x, to.y - from.y) < ROW_HEIGHT * 2)) return;
                  const way = fromHandle.id === "new" ? undefined : Number(fromHandle.id);
                  edits.connect({ stage: fromNode.id, ...(way === undefined ? {} : { way }) }, toNode?.id);
                }}
              >
                <SingleTabStop />
                <ViewportPortal>
                  <Arrows graph={graph} layout={layout} chosen={selected} route={route} widths={widths} guest={guest} />
                  {edits && !old && <InsertButtons graph={graph} layout={layout} edits={edits} />}
                </ViewportPortal>
              </ReactFlow>
            ) : (
              <LoadingSkeleton />
            )}{" "}
          </div>
        </ZoomLevel>
      </CardCallbacksContext>
      {layout && <Minimap cards={boxes} size={layout} onMove={() => (moved.current = true)} />}
      <ZoomButtons zoom={zoom} />
    </div>
  );
}

function StageAnnouncement({
  id,
  stage,
  journeyStages,
  figures,
  selected,
}: {
  id: string;
  stage: Stage;
  journeyStages: readonly Stage[];
  figures?: DiagramMetrics;
  selected?: DiagramSelection;
}) {
  const own = figures?.stages.get(stage.name);
  const here = own?.here === undefined ? "" : `, ${formatNumber(own.here)} in stage`;
  const title = (name: string) => journeyStages.find((s) => s.name === name)?.title ?? name;
  const counts = transitionCounts(stage, figures);
  return (
    <>
      <div
        id={id}
        role="treeitem"
        aria-level={1}
        aria-selected={selected?.stage === stage.name && selected.way === undefined}
      >
        {stage.title}
        {stage.end === undefined ? here : `, outcome ${stage.end}`}
        {stage.actions
          .map((action) => `. ${describeActionWithCounts(action, figures?.messages?.(stage.name, action))}`)
          .join("")}
      </div>
      {stage.ways.map((way) => (
        <div
          key={way.number}
          id={`${id}-${way.number}`}
          role="treeitem"
          aria-level={2}
          aria-selected={selected?.stage === stage.name && selected.way === way.number}
        >
          {`${way.number}, ${triggerDisplay[way.trigger].word}: ${way.label}, ${way.stays ? "stay" : `to ${title(way.to)}`}${counts.has(way.number) ? `, ${formatNumber(counts.get(way.number) ?? 0)} moved` : ""}`}
        </div>
      ))}
    </>
  );
}

/** Lists the end stages, with the number of customers who reached each. */
function EndStageList({ journey, figures, selected, choose, route }: CanvasProps) {
  const ends = journey.stages.filter((s) => s.end !== undefined);
  if (ends.length === 0) return null;
  return (
    <div className={style.ends} aria-hidden="true">
      <span>End stages</span>
      {ends.map((stage) => {
        const count = figures?.stages.get(stage.name)?.entered;
        return (
          <button
            key={stage.name}
            type="button"
            tabIndex={-1}
            className={`${stage.end === "converted" ? style.wonEnd : ""} ${selected?.stage === stage.name ? style.chosenEnd : ""}`}
            data-visited={route?.stages.at(-1) === stage.name || undefined}
            title={describeEnd(stage.end ?? "")}
            onClick={() => choose(selected?.stage === stage.name ? undefined : { stage: stage.name })}
          >
            <Icon name={stage.end === "converted" ? "check" : "stop"} size={12} />
            {stage.title}
            {!!count && <b>{formatNumber(count)}</b>}
          </button>
        );
      })}
    </div>
  );
}

export function Canvas(props: CanvasProps) {
  return (
    <>
      <ReactFlowProvider>
        <CanvasContent {...props} />
      </ReactFlowProvider>
      <EndStageList {...props} />
    </>
  );
}
