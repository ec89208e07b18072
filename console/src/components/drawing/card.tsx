// A stage as a card, with a row for each action and each transition.
import { Handle, type Node, type NodeProps, Position, useUpdateNodeInternals } from "@xyflow/react";
import { type CSSProperties, createContext, memo, useContext, useEffect } from "react";
import type { Action, Path } from "../../document";
import { formatCompact, formatNumber, formatPercent } from "../../format/numbers";
import { Icon } from "../icon";
import counting from "./counts.module.css";
import style from "./drawing.module.css";
import { type StageCard, type CardRow, ROW_HEIGHT, CARD_WIDTH, actionHeight, isMessage, labelWraps } from "./graph";
import type { DiagramSelection, ProblemMarker, MessageCounts, DisplayedMetric, StageMetrics } from "./types";
import {
  actionIcons,
  describeActionWithCounts,
  describeEnd,
  countKeysForAction,
  formatShortDuration,
  triggerDisplay,
} from "./words";

export interface CardData extends Record<string, unknown> {
  card: StageCard;
  figures?: StageMetrics;
  /** The stage is new: the journey has metrics, but none for this stage. */
  fresh: boolean;
  /** The second line of a card without metrics. */
  role: "First stage" | "Entry stage" | "Stage";
  /** By the position of the action on the card. */
  messages: readonly (MessageCounts | undefined)[];
  counts: ReadonlyMap<number, number>;
  /** The relative size of the displayed metric, from 0 to 1. */
  heat: number;
  show: DisplayedMetric;
  marks: readonly ProblemMarker[];
  chosen: boolean;
  /** The number of the selected transition. */
  way?: number;
  href?: string;
  /** The test customer has been here, and left by these transitions. */
  taken?: readonly number[];
  /** The badge that says that the test customer is here now. */
  visitor?: string;
}

export type CardNode = Node<CardData, "card">;

interface CardCallbacks {
  choose: (chosen: DiagramSelection) => void;
  open: (chosen: DiagramSelection) => void;
  reveal?: (path: Path) => void;
  edits: boolean;
}

/** Callbacks are passed by context, so that new metrics don't re-render every card. */
export const CardCallbacksContext = createContext<CardCallbacks>({
  choose: () => undefined,
  open: () => undefined,
  edits: false,
});

function subtitleText({ card, figures, fresh, show, role }: CardData): string {
  const { stage } = card;
  if (stage.end !== undefined) return describeEnd(stage.end);
  if (stage.split !== undefined) return `Split: ${stage.split.replaceAll("_", " ")}`;
  if (fresh) return "New stage";
  if (!figures) return role;
  if (show === "time" && figures.here !== undefined) return `${formatNumber(figures.here)} in stage`;
  if (figures.median === undefined) return "No exits yet";
  // Customers pass some stages at once, and a time of zero says nothing about those.
  const { median, p90 = 0 } = figures;
  const times = [
    median >= 1 && `Median ${formatShortDuration(median)}`,
    p90 >= 1 && `90% within ${formatShortDuration(p90)}`,
  ];
  return times.filter(Boolean).join(" · ") || "No wait";
}

function metricText({ card, figures, show }: CardData): string | undefined {
  if (!figures) return undefined;
  const waits = card.stage.end === undefined && card.stage.split === undefined;
  if (show === "time" && waits) return figures.median === undefined ? "–" : formatShortDuration(figures.median);
  const count = waits ? figures.here : (figures.entered ?? figures.here);
  return count ? formatNumber(count) : undefined;
}

function ProblemBadge({ marks }: { marks: readonly ProblemMarker[] }) {
  const worst = marks.find((m) => !m.warning) ?? marks[0];
  if (!worst) return null;
  return (
    <span className={worst.warning ? style.warn : style.bad} title={marks.map((m) => m.text).join("\n")}>
      <Icon name="warning" size={14} />
    </span>
  );
}

function TransitionRow({ row, data }: { row: CardRow; data: CardData }) {
  const { way, flag } = row;
  const { choose, open, edits } = useContext(CardCallbacksContext);
  const stage = data.card.stage.name;
  const count = data.counts.get(way.number);
  const total = data.figures?.entered;
  return (
    // For the pointer only: keyboard users select transitions through the canvas's hidden tree.
    // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-static-element-interactions
    <div
      data-way={way.number}
      data-taken={data.taken?.includes(way.number) || undefined}
      className={`${style.row} ${data.way === way.number ? style.chosenRow : ""}`}
      style={{ height: row.height }}
      title={way.label}
      onClick={(event) => {
        event.stopPropagation();
        choose({ stage, way: way.number });
      }}
      onDoubleClick={(event) => {
        event.stopPropagation();
        open({ stage, way: way.number });
      }}
    >
      <span className={style.sign}>
        <Icon name={triggerDisplay[way.trigger].icon} size={12} />
      </span>
      {data.card.rows.length > 1 && <span className={style.order}>{way.number}</span>}
      <span className={row.height > ROW_HEIGHT ? style.twoLines : style.words}>{way.label}</span>
      <ProblemBadge marks={data.marks.filter((m) => m.way === way.number)} />
      {flag && (
        <span className={style.flag} data-kind={flag.kind}>
          {flag.title}
        </span>
      )}
      {count !== undefined && (
        <span className={style.count} title={total ? `${formatPercent(count, total)} of entries` : undefined}>
          {formatNumber(count)}
        </span>
      )}
      {edits && <Handle type="source" id={String(way.number)} position={Position.Right} className={style.handle} />}
    </div>
  );
}

function ActionCounts({ kind, counts }: { kind: string; counts: MessageCounts | undefined }) {
  const shown = countKeysForAction(kind).filter((name) => name === "sent" || counts?.[name]);
  return (
    <span className={counting.counts}>
      {shown.map((name) => {
        const count = counts?.[name];
        return (
          <span key={name} data-count={name} data-any={Boolean(count)}>
            <b>{count === undefined ? "–" : count < 100_000 ? formatNumber(count) : formatCompact(count)}</b> {name}
          </span>
        );
      })}
    </span>
  );
}

function ActionRow({
  action,
  counted,
  counts,
}: {
  action: Action;
  counted: boolean;
  counts: MessageCounts | undefined;
}) {
  const { reveal } = useContext(CardCallbacksContext);
  return (
    // For the pointer only: keyboard users reach actions through the side panel.
    // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-static-element-interactions
    <div
      data-action={action.kind}
      className={style.action}
      style={{ height: actionHeight(action, counted) }}
      title={describeActionWithCounts(action, counts)}
      onClick={(event) => {
        if (!reveal) return;
        event.stopPropagation();
        reveal(action.path);
      }}
    >
      <Icon name={actionIcons[action.kind]} size={13} />
      <span className={labelWraps(action) ? style.twoLines : style.words}>{action.label}</span>
      {action.timing !== undefined && <span className={`${style.words} ${style.timing}`}>{action.timing}</span>}
      {counted && isMessage(action) && <ActionCounts kind={action.kind} counts={counts} />}
    </div>
  );
}

const metricKeys = ["here", "entered", "median", "p90", "overdue", "stalled"] as const;

/**
 * Compares cards by value. Metrics are refetched every few seconds but rarely change, so most renders can be skipped.
 */
function sameCard({ data: a }: NodeProps<CardNode>, { data: b }: NodeProps<CardNode>): boolean {
  return (
    a.card === b.card &&
    a.fresh === b.fresh &&
    a.role === b.role &&
    JSON.stringify(a.messages) === JSON.stringify(b.messages) &&
    a.heat === b.heat &&
    a.show === b.show &&
    a.chosen === b.chosen &&
    a.way === b.way &&
    a.href === b.href &&
    a.visitor === b.visitor &&
    a.taken?.join() === b.taken?.join() &&
    metricKeys.every((key) => a.figures?.[key] === b.figures?.[key]) &&
    (a.figures === undefined) === (b.figures === undefined) &&
    a.counts.size === b.counts.size &&
    [...a.counts].every(([way, count]) => b.counts.get(way) === count) &&
    a.marks.length === b.marks.length &&
    a.marks.every((mark, index) => mark === b.marks[index])
  );
}

export const CardView = memo(({ id, data }: NodeProps<CardNode>) => {
  const { card, chosen, marks, href, heat } = data;
  const { edits } = useContext(CardCallbacksContext);
  // An edit can add or move handles without resizing the card.
  const measureHandles = useUpdateNodeInternals();
  useEffect(() => {
    if (edits) measureHandles(id);
    // oxlint-disable-next-line react/exhaustive-effect-dependencies
  }, [card, edits, id, measureHandles]);
  const value = metricText(data);
  const end = card.stage.end;
  const warnings =
    end !== undefined
      ? []
      : [
          data.figures?.overdue ? `${formatNumber(data.figures.overdue)} overdue` : "",
          data.figures?.stalled ? `${formatNumber(data.figures.stalled)} stalled` : "",
        ].filter(Boolean);
  return (
    <div
      className={[
        style.card,
        end !== undefined && style.end,
        end === "converted" && style.won,
        chosen && data.way === undefined && style.chosen,
      ]
        .filter(Boolean)
        .join(" ")}
      style={{ width: CARD_WIDTH, height: card.height, "--heat": heat } as CSSProperties}
      title={card.stage.title}
      data-stage={card.stage.name}
      data-visited={data.taken && true}
    >
      {data.visitor !== undefined && <span className={style.visitor}>{data.visitor}</span>}
      <div className={style.head}>
        <span className={style.title}>{card.stage.title}</span>
        <ProblemBadge marks={marks.filter((m) => m.way === undefined)} />
        {value !== undefined &&
          (href && card.stage.split === undefined ? (
            <a className={style.figure} href={href} tabIndex={-1} onClick={(event) => event.stopPropagation()}>
              {value}
            </a>
          ) : (
            <span className={style.figure}>{value}</span>
          ))}
        <span className={style.second}>
          {card.stage.application !== undefined && <b>{card.stage.application} · </b>}
          {/* There is room for either the warnings or the usual second line. */}
          {warnings.length > 0 && data.show === "customers" ? (
            <span className={style.warn}>{warnings.join(" · ")}</span>
          ) : (
            subtitleText(data)
          )}
        </span>
      </div>
      {card.actions.length > 0 && (
        <div className={style.rows}>
          {card.actions.map((action, index) => (
            <ActionRow
              key={action.path.join(".")}
              action={action}
              counted={card.counted}
              counts={data.messages[index]}
            />
          ))}
          {card.actions.length < card.stage.actions.length && (
            <div className={`${style.row} ${style.timing}`}>
              {card.stage.actions.length - card.actions.length} more actions
            </div>
          )}
        </div>
      )}
      {card.rows.length > 0 && (
        <div className={style.rows}>
          {card.rows.map((row) => (
            <TransitionRow key={row.way.number} row={row} data={data} />
          ))}
        </div>
      )}
      {edits && (
        <>
          <Handle type="target" position={Position.Left} className={style.target} isConnectableStart={false} />
          {end === undefined && (
            <Handle
              type="source"
              id="new"
              position={Position.Right}
              className={style.fresh}
              title={`Drag to add a ${card.stage.split === undefined ? "transition" : "group"}`}
            />
          )}
        </>
      )}
    </div>
  );
}, sameCard);
CardView.displayName = "CardView";
