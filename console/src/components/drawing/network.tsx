// A process map: cards joined by arrows, each labelled with a frequency or a duration.
import { ReactFlow, ReactFlowProvider, ViewportPortal, useReactFlow } from "@xyflow/react";
import "@xyflow/react/dist/base.css";
import {
  type CSSProperties,
  type KeyboardEvent,
  type ReactNode,
  useEffect,
  useId,
  useMemo,
  useRef,
  useState,
} from "react";
import { LoadingSkeleton } from "../text";
import { roundedPath } from "./arrows";
import drawing from "./drawing.module.css";
import type { PaneSize, Point } from "./layout";
import style from "./network.module.css";
import { MARGIN_PIXELS } from "./network-fit";
import {
  cardSize,
  type PositionedNetwork,
  type NetworkLayout,
  toNetworkShape,
  useNetworkLayout,
} from "./network-layout";
import { packNetwork } from "./network-packing";
import { panDistance, SingleTabStop, usePane, useScrollChaining, type ZoomCommand, ZoomButtons } from "./pane";
import { moveSelection } from "./walk";

export interface NetworkNode {
  name: string;
  title: string;
  figure: string;
  /** A second figure, such as "310 end here". */
  ends?: string;
  /** Whether the second figure is among the largest losses. */
  isLoss?: boolean;
  /** A label on the card's edge. */
  badge?: string;
  look?: "route" | "goal";
  /** A CSS colour. */
  colour: string;
}

export interface NetworkArrow {
  from: string;
  to: string;
  figure: string;
  /** The relative size of the displayed metric, from 0 to 1. */
  weight: number;
  /** The arrow's part in a map with a main route: on it, another way forward, or back. */
  look?: "route" | "aside" | "return";
}

export interface NetworkSelection {
  at: string;
  /** Where the chosen arrow leads. */
  next?: string;
}

interface NetworkDiagramProps {
  /** The diagram's accessible name. */
  label: string;
  nodes: readonly NetworkNode[];
  /** Each node's outgoing arrows must be sorted with the most important first. */
  arrows: readonly NetworkArrow[];
  chosen?: NetworkSelection;
  /** The steps of a path to highlight, in order. Everything else is dimmed. */
  path?: readonly string[];
  onSelect: (chosen: NetworkSelection | undefined) => void;
  /** Shown below the drawing, beside the zoom buttons. */
  legend: ReactNode;
  /** Set while the caller is still deciding what to show. The previous picture stays until then. */
  pending: boolean;
  /** Reports the size of the drawing area. */
  onResize: (pane: PaneSize | undefined) => void;
}

/** Room for the page's sticky header when a card is scrolled into view. */
const STICKY_HEADER_MARGIN = 72;
const EMPTY_LIST: never[] = [];
const arrowId = (from: string, to: string) => `${from}\n${to}`;

function fitAllViewport({ width, height }: NetworkLayout, pane: PaneSize) {
  const zoom = Math.min(1, (pane.width - 2 * MARGIN_PIXELS) / width, (pane.height - 2 * MARGIN_PIXELS) / height);
  return { x: (pane.width - width * zoom) / 2, y: (pane.height - height * zoom) / 2, zoom };
}

/** The initial view is at full size, so that it can be read, and is centred. A larger network starts at its first card. */
function initialViewport({ shape, layout }: PositionedNetwork, { width, height }: PaneSize) {
  const spare = width - layout.width;
  const first = shape.nodes[0] ?? "";
  const middle = width / 2 - (layout.cards.get(first)?.x ?? 0) - cardSize(shape, first).width / 2;
  const x = spare >= 0 ? spare / 2 : Math.max(spare - MARGIN_PIXELS, Math.min(MARGIN_PIXELS, middle));
  return { x: Math.round(x), y: Math.max(MARGIN_PIXELS, Math.round((height - layout.height) / 2)), zoom: 1 };
}

function lineWidth({ weight, look }: Pick<NetworkArrow, "weight" | "look">) {
  if (look === "return") return 1;
  return 1.25 + (look === "aside" ? 1.5 : 5.75) * weight;
}

/** A line through the points, with an arrowhead. */
function Arrow({ corners, width }: { corners: readonly Point[]; width: number }) {
  const [before, end] = [corners.at(-2), corners.at(-1)];
  if (!before || !end) return null;
  const [x, y, length] = [end.x - before.x, end.y - before.y, Math.hypot(end.x - before.x, end.y - before.y) || 1];
  const size = 5 + width;
  const back = Math.min(length, size) / length;
  const cut = [...corners.slice(0, -1), { x: end.x - x * back, y: end.y - y * back }];
  const turned = (Math.atan2(y, x) * 180) / Math.PI;
  return (
    <>
      <path className={style.near} d={roundedPath(corners)} />
      <path d={roundedPath(cut)} strokeWidth={width} />
      <path
        className={style.tip}
        transform={`translate(${end.x} ${end.y}) rotate(${turned})`}
        d={`M0 0l${-size - 1} ${-size * 0.7}v${size * 1.4}z`}
      />
    </>
  );
}

type NetworkGraphProps = Omit<NetworkDiagramProps, "label" | "legend" | "pending" | "onResize"> & {
  laid: PositionedNetwork;
};

function NetworkGraph({ laid: { shape, layout }, nodes, arrows, chosen, path, onSelect }: NetworkGraphProps) {
  const known = new Map(arrows.map((arrow) => [arrowId(arrow.from, arrow.to), arrow]));
  const onPath = new Set(path?.map((name, at) => arrowId(path[at - 1] ?? "", name)));
  const isLit = (from: string, to: string) => {
    if (path) return onPath.has(arrowId(from, to));
    if (!chosen) return false;
    return chosen.next === undefined
      ? from === chosen.at || to === chosen.at
      : from === chosen.at && to === chosen.next;
  };
  const drawn = shape.arrows
    .flatMap(([from, to], at) => {
      const place = layout.arrows[at];
      const arrow = known.get(arrowId(from, to));
      return place && arrow
        ? [{ ...arrow, ...place, at: place.figure, words: arrow.figure, lit: isLit(from, to) }]
        : [];
    })
    // Draw highlighted arrows on top, and heavier arrows above lighter ones.
    .toSorted((a, b) => Number(a.lit) - Number(b.lit) || a.weight - b.weight);
  const lit = new Set(path ?? (chosen ? [chosen.at, ...drawn.flatMap((a) => (a.lit ? [a.from, a.to] : []))] : []));
  return (
    <div className={style.picture} data-pale={lit.size > 0}>
      <svg width={1} height={1}>
        {drawn.map(({ from, to, weight, look, corners, lit }) => (
          // For the pointer only: keyboard users select arrows through the hidden tree.
          // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-static-element-interactions
          <g
            key={arrowId(from, to)}
            className={`${style.arrow} ${lit ? style.lit : ""}`}
            data-look={look}
            style={{ "--weight": weight } as CSSProperties}
            onClick={() => onSelect({ at: from, next: to })}
          >
            <Arrow corners={corners} width={lineWidth({ weight, look })} />
          </g>
        ))}
        {drawn.map(({ from, to, at, words, look, lit }) => (
          <text key={arrowId(from, to)} className={lit ? style.lit : undefined} data-look={look} x={at.x} y={at.y + 4}>
            {words}
          </text>
        ))}
      </svg>
      {nodes.map(({ name, title, figure, ends, isLoss, badge, look, colour }) => {
        const at = layout.cards.get(name);
        return (
          at && (
            // For the pointer only: keyboard users select cards through the hidden tree.
            // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-static-element-interactions
            <div
              key={name}
              data-activity={name}
              data-look={look}
              title={title === name ? name : `${title} (${name})`}
              className={[style.card, lit.has(name) && style.lit, chosen?.at === name && !path && style.chosen]
                .filter(Boolean)
                .join(" ")}
              style={{ ...cardSize(shape, name), left: at.x, top: at.y, "--own": colour } as CSSProperties}
              onClick={() => onSelect({ at: name })}
            >
              <b>{title}</b>
              <span>{figure}</span>
              {ends && <span className={isLoss ? style.loss : undefined}>{ends}</span>}
              {badge && <em>{badge}</em>}
            </div>
          )
        );
      })}
    </div>
  );
}

function NetworkContent({ label, legend, pending, onResize, ...props }: NetworkDiagramProps) {
  const { nodes, arrows, chosen, onSelect } = props;
  const flow = useReactFlow();
  const frame = useRef<HTMLDivElement>(null);
  const tree = useRef<HTMLDivElement>(null);
  const trail = useRef<string[]>([]);
  const id = useId();
  const pane = usePane(frame);
  useEffect(() => onResize(pane), [onResize, pane]);
  // Reordering the same cards and arrows keeps their layout.
  const latest = toNetworkShape(nodes, arrows);
  const [shape, setShape] = useState(latest);
  if (shape.key !== latest.key) setShape(latest);
  const loose = useNetworkLayout(pending ? undefined : shape);
  const paneWidth = pane?.width;
  const laid = useMemo(
    () => (loose && paneWidth ? { ...loose, layout: packNetwork(loose, paneWidth - 2 * MARGIN_PIXELS) } : loose),
    [loose, paneWidth],
  );
  const layout = laid?.layout;

  useScrollChaining(frame, layout?.height);

  // Reset the view when the layout or width changes. Ignore the height, which varies with the filters above the
  // diagram.
  useEffect(() => {
    if (laid && paneWidth)
      void flow.setViewport(initialViewport(laid, { width: paneWidth, height: frame.current?.clientHeight ?? 0 }));
  }, [flow, laid, paneWidth]);

  const zoom = (how: ZoomCommand) => {
    if (how === "all" && layout && pane) void flow.setViewport(fitAllViewport(layout, pane), { duration: 200 });
    else if (how === "full") void flow.zoomTo(1, { duration: 200 });
    else void (how === "in" ? flow.zoomIn({ duration: 120 }) : flow.zoomOut({ duration: 120 }));
  };

  const stages = nodes.map(({ name }) => ({
    name,
    ways: arrows.filter(({ from }) => from === name).map(({ to }, at) => ({ number: at + 1, to })),
  }));
  const way = stages.find(({ name }) => name === chosen?.at)?.ways.find(({ to }) => to === chosen?.next)?.number;
  const selected = chosen && { stage: chosen.at, ...(way === undefined ? {} : { way }) };

  /** Pans the diagram, then scrolls the page, just far enough to bring a card into view. */
  const reveal = (name: string) => {
    const at = layout?.cards.get(name);
    const top = frame.current?.getBoundingClientRect().top;
    if (!at || !pane || top === undefined) return;
    const { x, y, zoom } = flow.getViewport();
    const width = cardSize(shape, name).width * zoom;
    const height = cardSize(shape, name).height * zoom;
    const dx = panDistance(at.x * zoom + x, width, pane.width, MARGIN_PIXELS);
    const dy = panDistance(at.y * zoom + y, height, pane.height, MARGIN_PIXELS);
    if (dx !== 0 || dy !== 0) void flow.setViewport({ x: x + dx, y: y + dy, zoom });
    window.scrollBy(0, -panDistance(top + at.y * zoom + y + dy, height, window.innerHeight, STICKY_HEADER_MARGIN));
  };

  const onKeyDown = (event: KeyboardEvent) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "0") zoom("all");
    else if (event.key === "1") zoom("full");
    else if (event.key === "+" || event.key === "=") zoom("in");
    else if (event.key === "-") zoom("out");
    else if (event.key === "Escape" && (chosen ?? props.path)) onSelect(undefined);
    else if (/^(?:Arrow|Home$|End$)/.test(event.key)) {
      const next = moveSelection({ stages }, selected, event.key, event.shiftKey, trail.current);
      if (!next) return;
      if (selected && next.stage !== selected.stage) trail.current = [...trail.current.slice(-50), selected.stage];
      const to = stages.find(({ name }) => name === next.stage)?.ways.find(({ number }) => number === next.way)?.to;
      onSelect({ at: next.stage, ...(to === undefined ? {} : { next: to }) });
      reveal(next.stage);
    } else return;
    event.preventDefault();
    event.stopPropagation();
  };

  const item = (at: number, number?: number) => `${id}-${at}${number === undefined ? "" : `-${number}`}`;
  const title = (name: string) => nodes.find((node) => node.name === name)?.title ?? name;
  const index = stages.findIndex(({ name }) => name === chosen?.at);
  const canvas = (
    // The tree inside handles the keyboard.
    // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-static-element-interactions
    <div
      ref={frame}
      data-settled={!pending && laid?.shape === shape}
      className={`${drawing.frame} ${laid && laid.shape !== shape ? drawing.old : ""}`}
      onClick={() => tree.current?.focus({ preventScroll: true })}
    >
      <div
        ref={tree}
        className={drawing.tree}
        role="tree"
        tabIndex={0}
        aria-label={label}
        aria-activedescendant={index < 0 ? undefined : item(index, way)}
        onKeyDown={onKeyDown}
      >
        {nodes.map(({ name, title: words, figure, ends, badge }, at) => [
          <div
            key={name}
            id={item(at)}
            role="treeitem"
            aria-level={1}
            aria-selected={chosen?.at === name && way === undefined}
          >
            {[words, figure, ends, badge].filter(Boolean).join(", ")}
          </div>,
          ...(stages[at]?.ways ?? []).map(({ number, to }) => (
            <div
              key={`${name} ${to}`}
              id={item(at, number)}
              role="treeitem"
              aria-level={2}
              aria-selected={chosen?.at === name && way === number}
            >
              {`to ${title(to)}: ${arrows.find((arrow) => arrow.from === name && arrow.to === to)?.figure ?? ""}`}
            </div>
          )),
        ])}
      </div>
      <div className={drawing.seen} aria-hidden="true">
        {laid && pane ? (
          <ReactFlow
            defaultViewport={initialViewport(laid, pane)}
            nodes={EMPTY_LIST}
            disableKeyboardA11y
            deleteKeyCode={null}
            selectionKeyCode={null}
            multiSelectionKeyCode={null}
            panActivationKeyCode={null}
            zoomActivationKeyCode={["Meta", "Control"]}
            zoomOnDoubleClick={false}
            panOnScroll
            minZoom={0.05}
            maxZoom={1.5}
            onPaneClick={() => onSelect(undefined)}
          >
            <SingleTabStop />
            <ViewportPortal>
              <NetworkGraph {...props} laid={laid} />
            </ViewportPortal>
          </ReactFlow>
        ) : (
          <LoadingSkeleton />
        )}
      </div>
    </div>
  );
  return (
    <>
      {canvas}
      <div className={style.footer} aria-hidden="true">
        <p>{legend}</p>
        <ZoomButtons zoom={zoom} />
      </div>
    </>
  );
}

export const NetworkDiagram = (props: NetworkDiagramProps) => (
  <ReactFlowProvider>
    <NetworkContent {...props} />
  </ReactFlowProvider>
);
