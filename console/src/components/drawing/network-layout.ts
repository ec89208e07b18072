// Lays out a network's cards and arrows from top to bottom, with room for a label on each arrow.
import type { ElkNode } from "elkjs/lib/elk-api";
import { useEffect, useState } from "react";
import type { Point } from "./layout";
import { enqueueLayout } from "./worker";

/** The size of a card with a short title. */
export const CARD_SIZE = { width: 256, height: 44 };
/** Cards grow to this width for the longest title, and longer titles wrap. */
const MAX_CARD_WIDTH = 380;
const CARD_PADDING = 26;
const TITLE_LINE_HEIGHT = 18;
export const METRIC_LABEL_SIZE = { width: 56, height: 16 };

/** A network's structure without its metrics, so that new metrics don't change the layout. */
export interface NetworkShape {
  /** Equal for shapes with the same nodes and arrows. */
  key: string;
  nodes: readonly string[];
  arrows: readonly (readonly [from: string, to: string])[];
  /** Each card's size. The default is `CARD_SIZE`. */
  sizes?: ReadonlyMap<string, typeof CARD_SIZE>;
  /** The indices of the arrows to keep in one straight line. */
  straight?: ReadonlySet<number>;
}

export const cardSize = ({ sizes }: NetworkShape, name: string) => sizes?.get(name) ?? CARD_SIZE;

/** A generous estimate of a title's width, which does not depend on whether its font has loaded. */
function estimateTitleWidth(title: string): number {
  let width = 0;
  for (const letter of title) {
    if (/[ .,:;'/()ijlI-]/.test(letter)) width += 5;
    else if (/[mwMW@%]/.test(letter) || letter > "\u2e7f") width += 13.5;
    else width += /\p{Lu}/u.test(letter) ? 10 : 8.2;
  }
  return Math.ceil(width);
}

/** Gives all cards one width, and each the height that its whole title needs. */
function sizesForTitles(nodes: readonly { name: string; title: string }[]) {
  const longest = Math.max(0, ...nodes.map(({ title }) => estimateTitleWidth(title)));
  const width = Math.min(MAX_CARD_WIDTH, Math.max(CARD_SIZE.width, longest + CARD_PADDING));
  const heightFor = (title: string) => {
    const lines = Math.max(1, Math.ceil(estimateTitleWidth(title) / (width - CARD_PADDING)));
    return CARD_SIZE.height + (lines - 1) * TITLE_LINE_HEIGHT;
  };
  return new Map(nodes.map(({ name, title }) => [name, { width, height: heightFor(title) }]));
}

export const toNetworkShape = (
  nodes: readonly { name: string; title: string }[],
  arrows: readonly { from: string; to: string; look?: string }[],
): NetworkShape => ({
  key: JSON.stringify([
    nodes.map(({ name, title }) => `${name}\n${title}`).toSorted(),
    arrows.map(({ from, to, look }) => `${from}\n${to}\n${look ?? ""}`).toSorted(),
  ]),
  nodes: nodes.map(({ name }) => name),
  arrows: arrows.map(({ from, to }) => [from, to]),
  sizes: sizesForTitles(nodes),
  straight: new Set(arrows.flatMap(({ look }, at) => (look === "route" ? [at] : []))),
});

export interface NetworkLayout {
  cards: ReadonlyMap<string, Point>;
  /** In the order of the arrows. */
  arrows: readonly { corners: readonly Point[]; figure: Point }[];
  width: number;
  height: number;
}

const elkOptions = {
  "elk.algorithm": "layered",
  "elk.direction": "DOWN",
  "elk.edgeRouting": "ORTHOGONAL",
  "elk.layered.nodePlacement.strategy": "NETWORK_SIMPLEX",
  "elk.layered.considerModelOrder.strategy": "NODES_AND_EDGES",
  "elk.layered.cycleBreaking.strategy": "MODEL_ORDER",
  "elk.layered.spacing.nodeNodeBetweenLayers": "11",
  "elk.layered.spacing.edgeNodeBetweenLayers": "8",
  "elk.layered.spacing.edgeEdgeBetweenLayers": "8",
  "elk.spacing.nodeNode": "28",
  "elk.spacing.edgeNode": "14",
  "elk.spacing.edgeEdge": "10",
  // Unconnected parts are laid out separately, so that `packed` can fit them to the pane.
  "elk.separateConnectedComponents": "true",
  "elk.padding": "[top=0,left=0,bottom=0,right=0]",
};

const inlineLabelOptions = { "elk.edgeLabels.inline": "true" };

/** The first arrow from a card is its busiest, and is kept straight if the main route allows it. */
function straightnessOf({ arrows, straight }: NetworkShape, at: number) {
  if (straight?.has(at)) return "100";
  return arrows.findIndex(([from]) => from === arrows[at]?.[0]) === at ? "10" : "0";
}

export function toElk(shape: NetworkShape): ElkNode {
  const { nodes, arrows } = shape;
  const number = new Map(nodes.map((name, at) => [name, `n${at}`]));
  return {
    id: "network",
    layoutOptions: elkOptions,
    children: nodes.map((name, at) => ({ id: `n${at}`, ...cardSize(shape, name) })),
    edges: arrows.map(([from, to], at) => ({
      id: `a${at}`,
      sources: [number.get(from) ?? ""],
      targets: [number.get(to) ?? ""],
      layoutOptions: { "elk.layered.priority.straightness": straightnessOf(shape, at) },
      labels: [{ id: `f${at}`, text: "0", ...METRIC_LABEL_SIZE, layoutOptions: inlineLabelOptions }],
    })),
  };
}

export function fromElk({ nodes }: NetworkShape, result: ElkNode): NetworkLayout {
  return {
    cards: new Map((result.children ?? []).map(({ x = 0, y = 0 }, at) => [nodes[at] ?? "", { x, y }])),
    arrows: (result.edges ?? []).map(({ sections = [], labels = [] }) => ({
      corners: sections.flatMap(({ startPoint, bendPoints = [], endPoint }) => [startPoint, ...bendPoints, endPoint]),
      figure: {
        x: (labels[0]?.x ?? 0) + METRIC_LABEL_SIZE.width / 2,
        y: (labels[0]?.y ?? 0) + METRIC_LABEL_SIZE.height / 2,
      },
    })),
    width: result.width ?? 0,
    height: result.height ?? 0,
  };
}

/** The fallback without ELK: cards in a grid, joined by direct arrows. */
export function gridLayout(shape: NetworkShape): NetworkLayout {
  const { nodes, arrows } = shape;
  const { width } = cardSize(shape, nodes[0] ?? "");
  const columns = Math.max(1, Math.ceil(Math.sqrt(nodes.length / 2)));
  const stepX = width + 80;
  const stepY = Math.max(...nodes.map((name) => cardSize(shape, name).height), 0) + 70;
  const cards = new Map(
    nodes.map((name, at) => [name, { x: (at % columns) * stepX, y: Math.floor(at / columns) * stepY }]),
  );
  const cardAnchorPoint = (name: string, below: number) => {
    const { x, y } = cards.get(name) ?? { x: 0, y: 0 };
    return { x: x + width / 2, y: y + below };
  };
  return {
    cards,
    arrows: arrows.map(([from, to]) => {
      const start = cardAnchorPoint(from, cardSize(shape, from).height);
      const end = cardAnchorPoint(to, 0);
      return { corners: [start, end], figure: { x: (start.x + end.x) / 2, y: (start.y + end.y) / 2 } };
    }),
    width: columns * stepX,
    height: Math.ceil(nodes.length / columns) * stepY,
  };
}

export interface PositionedNetwork {
  shape: NetworkShape;
  layout: NetworkLayout;
}

/** Resolves to nothing if `signal` is aborted before the layout starts. */
export const layOutNetwork = (shape: NetworkShape, signal: AbortSignal) =>
  enqueueLayout(
    async (elk) => fromElk(shape, await elk(toElk(shape))),
    () => gridLayout(shape),
    signal,
  );

/** The latest finished layout and its shape. The previous one is returned while a new one is computed. */
export function useNetworkLayout(shape: NetworkShape | undefined): PositionedNetwork | undefined {
  const [laid, setLaid] = useState<PositionedNetwork>();
  useEffect(() => {
    if (!shape) return undefined;
    const control = new AbortController();
    void layOutNetwork(shape, control.signal).then((layout) => {
      if (layout && !control.signal.aborted) setLaid({ shape, layout });
    });
    return () => control.abort();
  }, [shape]);
  return laid;
}
