import { ReactFlow, ReactFlowProvider, ViewportPortal, useReactFlow, useViewportStore } from "@xyflow/react";
import "@xyflow/react/dist/base.css";
import {
  type KeyboardEvent,
  type ReactNode,
  useCallback,
  useEffect,
  useEffectEvent,
  useId,
  useMemo,
  useRef,
  useState,
} from "react";
import type { Stage } from "../../document";
import { took } from "./figures";
import { number } from "../../format/numbers";
import { Icon } from "../icon";
import { Waiting } from "../text";
import { Arrows } from "./arrows";
import { Acts, type CardNode, CardView } from "./card";
import style from "./drawing.module.css";
import { type Card, END_HEIGHT, type Graph, ROW, WIDTH, bareCard, graphOf } from "./graph";
import { type Layout, MARGIN, type Pane } from "./layout";
import { Minimap } from "./map";
import { into, OneStop, usePane, useScrollThrough, type Zoom, ZoomButtons } from "./pane";
import type { Chosen, DrawingProps, Figures } from "./types";
import { useLayout } from "./use-layout";
import { step } from "./walk";
import { actionWords, triggers } from "./words";

/** For the buttons in the corner. */
const BELOW = 44;
/** Below this zoom, cards show only their titles, and below `FAR` only their numbers. */
const READABLE = 0.6;
const FAR = 0.3;
const types = { card: CardView };
const none: never[] = [];

/** How many took each way, by its number. */
function countsOf(stage: Stage, figures: Figures | undefined): Map<number, number> {
  return new Map(
    stage.ways.flatMap((way) => {
      const count = took(stage, way, figures);
      return count === undefined ? [] : [[way.number, count]];
    }),
  );
}

/** All that is drawn in a pane, as large as it can be read. */
function whole(layout: Layout, pane: Pane) {
  const [width, height] = [pane.width - 2 * MARGIN, pane.height - MARGIN - BELOW];
  const zoom = Math.min(1, width / layout.width, height / layout.height);
  const space = height - layout.height * zoom;
  return { x: MARGIN + (width - layout.width * zoom) / 2, y: MARGIN + Math.min(28, space / 2), zoom };
}

/** The initial view is at full size, so that it can be read, and includes the given card or else the first. */
function first(graph: Graph, layout: Layout, pane: Pane, chosen: string | undefined) {
  const card = graph.cards.find(({ stage }) => stage.name === chosen) ?? graph.cards[0];
  const at = layout.cards.get(card?.stage.name ?? "") ?? { x: 0, y: 0 };
  const x = Math.max(MARGIN, (pane.width - layout.width) / 2);
  const y = MARGIN + Math.max(0, (pane.height - MARGIN - BELOW - layout.height) / (layout.vertical ? 8 : 3));
  return {
    x: Math.round(x + into(x + at.x, WIDTH, pane.width, MARGIN)),
    y: Math.round(y + into(y + at.y, card?.height ?? 0, pane.height, MARGIN)),
    zoom: 1,
  };
}

function Level({ children }: { children: ReactNode }) {
  const level = useViewportStore(({ transform: [, , zoom] }) =>
    zoom < FAR ? "far" : zoom < READABLE ? "middle" : "near",
  );
  const moving = useViewportStore(({ paneDragging }) => paneDragging);
  return (
    <div className={style.level} data-level={level} data-moving={moving}>
      {children}
    </div>
  );
}

type CanvasProps = DrawingProps & { choose: (chosen: Chosen | undefined) => void };

function Inner({
  journey,
  show = "customers",
  figures,
  counted = false,
  selected,
  choose,
  onOpen,
  href,
  route,
  marks = none,
  edits,
  old,
}: CanvasProps) {
  const flow = useReactFlow();
  const frame = useRef<HTMLDivElement>(null);
  const tree = useRef<HTMLDivElement>(null);
  const trail = useRef<string[]>([]);
  const id = useId();
  const pane = usePane(frame);
  const editable = edits !== undefined;
  const graph = useMemo(() => graphOf(journey, editable, counted), [journey, editable, counted]);
  const [drawing, setDrawing] = useState(false);
  const { layout, settled } = useLayout(graph, pane, drawing);

  useScrollThrough(frame, editable ? undefined : layout?.height);
  // An end stage may have no card, so the test customer is followed to the last stage that has one.
  const followed = route?.stages.findLast((name) => layout?.cards.has(name));

  // another size of the pane shows the same again, until somebody has moved the view
  const moved = useRef(false);
  const initialView = useEffectEvent((laid: Layout, size: Pane) =>
    first(graph, laid, size, selected?.stage ?? followed),
  );
  useEffect(() => {
    if (!moved.current && layout && pane) void flow.setViewport(initialView(layout, pane));
  }, [flow, layout, pane]);

  const heats = useMemo(() => {
    const values = new Map<string, number>();
    for (const [name, f] of figures?.stages ?? []) {
      const value = show === "time" ? f.median : show === "customers" ? f.here : undefined;
      if (value !== undefined && journey.stages.some((s) => s.name === name && s.end === undefined))
        values.set(name, value);
    }
    const most = Math.max(0, ...values.values());
    return new Map([...values].map(([name, value]) => [name, most === 0 ? 0 : Math.sqrt(value / most)]));
  }, [figures, show, journey]);

  const cardNode = useCallback(
    (card: Card, at: { x: number; y: number }): CardNode => {
      const { name } = card.stage;
      const own = figures?.stages.get(name);
      return {
        id: name,
        type: "card",
        position: at,
        width: WIDTH,
        height: card.height,
        // Without this, React Flow forgets the handles whenever a card's data changes, and a drag in progress misses them.
        measured: { width: WIDTH, height: card.height },
        data: {
          card,
          figures: own,
          fresh: figures !== undefined && own === undefined,
          role:
            name === journey.stages[0]?.name ? "First stage" : graph.starts.includes(name) ? "Entry stage" : "Stage",
          messages: card.actions.map((action) => figures?.messages?.(name, action)),
          counts: countsOf(card.stage, figures),
          heat: heats.get(name) ?? 0,
          show,
          marks: marks.filter((m) => m.stage === name),
          chosen: false,
          href: own && href?.(name),
          ...(route?.stages.includes(name) && {
            taken: route.ways.flatMap(({ stage, way }) => (stage === name && way) || []),
            visitor: route.stages.at(-1) === name ? route.badge : undefined,
          }),
        },
      };
    },
    [figures, graph, heats, href, journey, marks, route, show],
  );

  // an end that has no card is drawn while it is chosen, in the corner of what is seen
  const guest = useMemo(() => {
    const stage = graph.ends.find((e) => !e.card && e.stage.name === selected?.stage)?.stage;
    if (!stage || !layout || !pane) return undefined;
    const card = bareCard(stage);
    const { x, y, zoom } = flow.viewportInitialized ? flow.getViewport() : whole(layout, pane);
    const corner = { x: (pane.width - 16 - x) / zoom - WIDTH, y: (pane.height - 32 - y) / zoom - END_HEIGHT };
    return { card, at: corner };
  }, [graph, layout, selected?.stage, flow, pane]);

  const cards = useMemo(() => {
    if (!layout) return [];
    return graph.cards.flatMap((card) => {
      const at = layout.cards.get(card.stage.name);
      return at ? [cardNode(card, at)] : [];
    });
  }, [graph, layout, cardNode]);
  const boxes = useMemo(
    () => cards.map(({ position, height = 0 }) => ({ ...position, width: WIDTH, height })),
    [cards],
  );
  // only the card that is chosen is drawn again
  const nodes = useMemo(
    () =>
      (guest ? [...cards, cardNode(guest.card, guest.at)] : cards).map((node) =>
        node.id === selected?.stage ? { ...node, data: { ...node.data, chosen: true, way: selected.way } } : node,
      ),
    [cards, guest, cardNode, selected],
  );

  const widths = useMemo(() => {
    if (show !== "flow" || !figures) return undefined;
    const counts = graph.arrows.map((a) => {
      const stage = journey.stages.find((s) => s.name === a.from);
      return [a.id, (stage && countsOf(stage, figures).get(a.way.number)) ?? 0] as const;
    });
    const most = Math.max(1, ...counts.map(([, count]) => count));
    return new Map(counts.map(([arrow, count]) => [arrow, 1 + (8 * count) / most]));
  }, [show, figures, graph, journey]);

  // the cards keep these while the page around them changes
  const newest = useRef({ choose, onOpen });
  useEffect(() => {
    newest.current = { choose, onOpen };
  });
  const chooseCard = useCallback((chosen: Chosen) => newest.current.choose(chosen), []);
  const openCard = useCallback((chosen: Chosen) => newest.current.onOpen?.(chosen), []);
  const revealPath = edits?.reveal;
  const acts = useMemo(
    () => ({ choose: chooseCard, open: openCard, reveal: revealPath, edits: editable }),
    [chooseCard, openCard, revealPath, editable],
  );

  /** Moves the view as little as it takes to see a card. */
  const reveal = (name: string) => {
    const at = layout?.cards.get(name);
    const card = graph.cards.find((c) => c.stage.name === name);
    if (!at || !card || !pane) return;
    const { x, y, zoom } = flow.getViewport();
    const dx = into(at.x * zoom + x, WIDTH * zoom, pane.width, MARGIN);
    const dy = into(at.y * zoom + y, card.height * zoom, pane.height, MARGIN);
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

  const zoom = (how: Zoom) => {
    moved.current = true;
    if (how === "all" && layout && pane) void flow.setViewport(whole(layout, pane), { duration: 200 });
    else if (how === "full") void flow.zoomTo(1, { duration: 200 });
    else void (how === "in" ? flow.zoomIn({ duration: 120 }) : flow.zoomOut({ duration: 120 }));
  };

  const onKeyDown = (event: KeyboardEvent) => {
    if (edits?.key?.(event.nativeEvent)) {
      event.preventDefault();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const done = () => {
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
      const next = step(journey, selected, event.key, event.shiftKey, trail.current);
      if (!next || (event.key.length === 1 && !event.key.startsWith("Arrow"))) return;
      if (!/^(?:Arrow|Home|End)/.test(event.key)) return;
      if (selected && next.stage !== selected.stage) trail.current = [...trail.current.slice(-50), selected.stage];
      choose(next);
      reveal(next.stage);
    }
    done();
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
      {/* what is seen is for the pointer; this is the same for the keyboard and for those who hear it */}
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
          <SpokenStage
            key={`${index} ${stage.name}`}
            id={`${id}-${stage.name}`}
            stage={stage}
            journeyStages={journey.stages}
            figures={figures}
            selected={selected}
          />
        ))}
      </div>
      <Acts value={acts}>
        <Level>
          <div className={style.seen} aria-hidden="true">
            {layout && pane ? (
              <ReactFlow
                defaultViewport={first(graph, layout, pane, selected?.stage ?? followed)}
                nodes={nodes}
                nodeTypes={types}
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
                  // a click is no arrow
                  if (!toNode && (!from || !to || Math.hypot(to.x - from.x, to.y - from.y) < ROW * 2)) return;
                  const way = fromHandle.id === "new" ? undefined : Number(fromHandle.id);
                  edits.connect({ stage: fromNode.id, ...(way === undefined ? {} : { way }) }, toNode?.id);
                }}
              >
                <OneStop />
                <ViewportPortal>
                  <Arrows graph={graph} layout={layout} chosen={selected} route={route} widths={widths} guest={guest} />
                </ViewportPortal>
              </ReactFlow>
            ) : (
              <Waiting />
            )}{" "}
          </div>
        </Level>
      </Acts>
      {layout && <Minimap cards={boxes} size={layout} onMove={() => (moved.current = true)} />}
      <ZoomButtons zoom={zoom} />
    </div>
  );
}

function SpokenStage({
  id,
  stage,
  journeyStages,
  figures,
  selected,
}: {
  id: string;
  stage: Stage;
  journeyStages: readonly Stage[];
  figures?: Figures;
  selected?: Chosen;
}) {
  const own = figures?.stages.get(stage.name);
  const here = own?.here === undefined ? "" : `, ${number(own.here)} in stage`;
  const title = (name: string) => journeyStages.find((s) => s.name === name)?.title ?? name;
  const counts = countsOf(stage, figures);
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
        {stage.actions.map((action) => `. ${actionWords(action, figures?.messages?.(stage.name, action))}`).join("")}
      </div>
      {stage.ways.map((way) => (
        <div
          key={way.number}
          id={`${id}-${way.number}`}
          role="treeitem"
          aria-level={2}
          aria-selected={selected?.stage === stage.name && selected.way === way.number}
        >
          {`${way.number}, ${triggers[way.trigger].word}: ${way.label}, ${way.stays ? "stay" : `to ${title(way.to)}`}${counts.has(way.number) ? `, ${number(counts.get(way.number) ?? 0)} moved` : ""}`}
        </div>
      ))}
    </>
  );
}

/** Ends, each once, with who reached them. */
function Ends({ journey, figures, selected, choose, route }: CanvasProps) {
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
            title={`Outcome: ${stage.end}`}
            onClick={() => choose(selected?.stage === stage.name ? undefined : { stage: stage.name })}
          >
            <Icon name={stage.end === "converted" ? "check" : "stop"} size={12} />
            {stage.title}
            {count !== undefined && <b>{number(count)}</b>}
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
        <Inner {...props} />
      </ReactFlowProvider>
      <Ends {...props} />
    </>
  );
}
