// Why one execution waits, what can be done about it, and what failed.
import { useMemo, useState } from "react";
import { Link } from "../../routing";
import type { Journey } from "../../document";
import { spellOutDuration } from "../../document/duration";
import { conditionLabel, fieldLabel } from "../../document/labels";
import {
  Button,
  Icon,
  type IconName,
  MutedText,
  Notice,
  ReadResult,
  ScreenReaderText,
  Tag,
  Time,
  type Tone,
} from "../../components";
import { InlineCode } from "../../components/inline-code";
import { pluralise } from "../../format/numbers";
import { describePlace } from "../../document/place-words";
import { journeyTitle, humaniseId } from "../../format/states";
import { formatTimePhrase, formatExactTime, formatElapsed } from "../../format/times";
import {
  type Execution,
  Executions,
  type FailedInfo,
  isInProgress,
  Status,
  useRead,
  type WhyResponse,
} from "../../api";
import { actionName } from "../../api/executions/actions";
import { rewordOrderAdvice } from "../../api/executions/arrival";
import { useJourneys } from "../../api/journeys/journey";
import { useWording } from "../../api/signals/wording";
import { parseProblemPath } from "../../document/model";
import { parsePlace } from "../../document/place";
import { textOf, valueAt } from "../../document/values";
import { describeBareTrigger } from "../../document/wording/triggers";
import type { Wording } from "../../document/wording/vocabulary";
import { useSignalTitles } from "../../api/signals/signal-titles";
import {
  ManualOperationDialog,
  type ManualOperation,
  operationPermission,
  availableOperations,
  operationLabels,
  RetryOrSkipDialog,
} from "./byhand";
import { stageTitleLookup } from "../../api/journeys/journey";
import { useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import style from "./executions.module.css";
import {
  type ConditionRow,
  deadlineRow,
  type TriggerCategory,
  summariseExecution,
  transitionRow,
  type TransitionRow,
} from "../../api/executions/why";

const triggerIcons: Record<TriggerCategory, { icon: IconName; words: string }> = {
  signal: { icon: "signal", words: "Signal" },
  time: { icon: "clock", words: "Time delay" },
  condition: { icon: "condition", words: "Condition is met" },
  hand: { icon: "hand", words: "Manual" },
};

const conditionStateStyles: Record<ConditionRow["state"], { tone: Tone; icon: IconName }> = {
  met: { tone: "good", icon: "check" },
  "not met": { tone: "warn", icon: "cross" },
  "not set": { tone: "quiet", icon: "question" },
  error: { tone: "bad", icon: "warning" },
  "each signal": { tone: "quiet", icon: "signal" },
};

export function StatusTag({ execution }: { execution: Execution }) {
  const { status, outcome } = execution;
  const as = outcome ? humaniseId(outcome) : "";
  switch (status) {
    case Status.ACTIVE:
      return (
        <Tag tone="accent" icon="play">
          Active
        </Tag>
      );
    case Status.HELD:
      return (
        <Tag tone="held" icon="pause">
          Paused{" "}
        </Tag>
      );
    case Status.COMPLETED:
      return (
        <Tag tone={outcome === "converted" ? "good" : "quiet"} icon="flag">
          {as || "Completed"}
        </Tag>
      );
    case Status.EXITED:
      return (
        <Tag tone="quiet" icon="arrow">
          {as || "Exited"}
        </Tag>
      );
    case Status.EXPIRED:
      return (
        <Tag tone="warn" icon="clock">
          Expired
        </Tag>
      );
    default:
      return (
        <Tag tone="quiet" icon="stop">
          {as || "Stopped"}
        </Tag>
      );
  }
}

export function ExecutionFlags({ execution }: { execution: Execution }) {
  return (
    <>
      {execution.incident && (
        <Tag tone="bad" icon="warning">
          Incident
        </Tag>
      )}
      {execution.overdue && (
        <Tag tone="warn" icon="clock">
          Overdue
        </Tag>
      )}
      {execution.stalled && (
        <Tag tone="warn" icon="pause">
          Stalled
        </Tag>
      )}
    </>
  );
}

/** "after 30d" as "after 30 days". */
const spellOutDurations = (text: string) =>
  text.replace(/(?<=\b(?:after|within) )(?:\d+[smhdw])+\b/g, (wait) => spellOutDuration(wait));

function ConditionList({ rows, alone }: { rows: ConditionRow[]; alone: boolean }) {
  return (
    <ul className={style.conditions}>
      {rows.map(({ source, state, detail, values, isAlternative }, at) => {
        const { tone, icon } = conditionStateStyles[state];
        return (
          <li key={source}>
            {isAlternative && <MutedText>{rows[at - 1]?.isAlternative ? "or" : "either"}</MutedText>}
            {!alone && <span title={source}>{conditionLabel(source)}</span>}
            <Tag tone={tone} icon={icon}>
              {state === "not set" && detail !== ""
                ? `${detail.split(", ").map(fieldLabel).join(", ")} is not set`
                : state === "each signal"
                  ? "checked on each signal"
                  : state}
              {state === "error" && `: ${detail}`}
            </Tag>
            {values !== "" && (
              <MutedText>
                <InlineCode>{values}</InlineCode>
              </MutedText>
            )}
          </li>
        );
      })}
    </ul>
  );
}

function TransitionLine({ way }: { way: TransitionRow }) {
  const { icon, words } = triggerIcons[way.sign];
  const alone = way.sign === "condition" && way.conditions.length === 1;
  return (
    <li className={style.way}>
      <span className={style.sign} title={words}>
        <Icon name={icon} size={14} />
        <ScreenReaderText>{words}</ScreenReaderText>
      </span>
      <span className={style.number}>{way.number}</span>
      <span className={style.opens}>
        {spellOutDurations(way.text)}
        {way.conditions.length > 0 && <ConditionList rows={way.conditions} alone={alone} />}
      </span>
      <span className={style.to}>{way.to !== "" && <>→ {way.to}</>}</span>
      <span className={style.state}>
        {way.opensAt === undefined ? (
          way.state
        ) : (
          <time title={formatExactTime(way.opensAt)}>{formatTimePhrase(way.opensAt).replace(/^on /, "")}</time>
        )}
      </span>
    </li>
  );
}

interface WhyProps {
  workspace: string;
  why: WhyResponse;
  journey: Journey | undefined;
}

function WhySummary({ workspace, why, journey }: WhyProps) {
  const { within } = useSignalTitles(workspace);
  const text = summariseExecution(why, journey);
  // The summary of a pause quotes its reason, which must stay as it was written.
  return why.execution?.status === Status.HELD ? text : within(text);
}

/** Names a rule by its business event or its email, in place of the filter that selects those. */
function withSentence(row: TransitionRow, journey: Journey | undefined, wording: Wording): TransitionRow {
  const { stage, part, index = 0 } = parsePlace(row.key);
  const rule = valueAt(journey?.definition, part === "exit" ? [part, index] : parseProblemPath(row.key, journey));
  const trigger = valueAt(rule, ["on"]) === undefined ? undefined : describeBareTrigger(rule, wording, stage);
  const readsSignalElsewhere = textOf(valueAt(rule, ["when"])).includes("signal.");
  if (!trigger?.clause.startsWith("they ") || trigger.filter !== "" || readsSignalElsewhere) return row;

  return { ...row, text: trigger.sentence, conditions: row.conditions.filter(({ state }) => state !== "each signal") };
}

function TransitionList({ workspace, why, journey, folded }: WhyProps & { folded?: boolean }) {
  const { within } = useSignalTitles(workspace);
  const wording = useWording(workspace, journey?.definition);
  const withTitles = (row: TransitionRow) =>
    withSentence({ ...row, text: within(row.text), state: within(row.state) }, journey, wording);
  const ways = why.ways.map((way) => withTitles(transitionRow(way, journey)));
  const exits = why.exits.map((way) => withTitles(transitionRow(way, undefined)));
  const deadlines = why.deadlines.map((way) => deadlineRow(way, journey));
  if (ways.length + exits.length + deadlines.length === 0) return null;
  const rows = (
    <div className={style.ways}>
      <ol aria-label="Transitions, in order of priority">
        {ways.map((way) => (
          <TransitionLine key={way.key} way={way} />
        ))}
      </ol>
      {deadlines.length > 0 && (
        <ul aria-label="Deadlines">
          {deadlines.map((deadline) => (
            <li key={deadline.key} className={style.way}>
              <span className={style.sign}>
                <Icon name="clock" size={14} />
              </span>
              <span className={style.number} />
              <span className={style.opens}>{spellOutDurations(deadline.text)}</span>
              <span className={style.to}>
                {deadline.moves && "→ "}
                {deadline.does}
              </span>
              <span className={style.state}>
                <time title={formatExactTime(deadline.at)}>{formatTimePhrase(deadline.at).replace(/^on /, "")}</time>
              </span>
            </li>
          ))}
        </ul>
      )}
      {exits.length > 0 && (
        <details>
          <summary>{pluralise(exits.length, "exit rule")}</summary>
          <ul>
            {exits.map((way) => (
              <TransitionLine
                key={way.key}
                way={{ ...way, to: way.to === "" ? "Ends" : `Ends as ${way.to.toLowerCase()}` }}
              />
            ))}
          </ul>
        </details>
      )}
    </div>
  );
  return folded ? (
    <details className={style.next}>
      <summary>What can happen next</summary>
      {rows}
    </details>
  ) : (
    rows
  );
}

function IncidentNotice({
  workspace,
  execution,
  journey,
  clear,
}: {
  workspace: string;
  execution: Execution;
  journey: Journey | undefined;
  clear: () => void;
}) {
  const [open, setOpen] = useState<{ action: FailedInfo; skip: boolean }>();
  const loose = execution.incident && !execution.failed.some((action) => action.number === execution.incident?.action);
  if (execution.failed.length === 0 && !loose) return null;
  return (
    <div className={style.failed}>
      <ul>
        {loose && execution.incident && (
          <li>
            <div>
              <Tag tone="bad" icon="warning">
                Incident
              </Tag>
              <p>
                {describePlace(execution.incident.place, stageTitleLookup(journey))}: {execution.incident.message}
              </p>
            </div>
            <Button needs="executions.act" small onClick={clear}>
              {operationLabels.clear}
            </Button>
          </li>
        )}
        {execution.failed.map((action) => (
          <li key={String(action.number)}>
            <div>
              <Tag tone="bad" icon="warning">
                {actionName(action.action)} failed
              </Tag>
              <p>
                {action.error} ·{" "}
                {action.attempts === 0
                  ? "could not be prepared"
                  : `${pluralise(action.attempts, "attempt")}, most recently`}{" "}
                <Time at={action.at} />
              </p>
            </div>
            <Button needs="executions.act" small onClick={() => setOpen({ action, skip: false })}>
              Retry…
            </Button>
            <Button needs="executions.act" small onClick={() => setOpen({ action, skip: true })}>
              Skip…
            </Button>
          </li>
        ))}
      </ul>
      {open && (
        <RetryOrSkipDialog
          {...open}
          workspace={workspace}
          execution={execution}
          journey={journey}
          close={() => setOpen(undefined)}
        />
      )}
    </div>
  );
}

/** Actions that have not been carried out yet. The timeline says why one was put off. */
function PendingActions({ execution }: { execution: Execution }) {
  const paused = execution.status === Status.HELD || execution.journeyState === "held";
  const cutShort = !isInProgress(execution) && execution.status !== Status.COMPLETED;
  const note = (isEmail: boolean, next: bigint | undefined) => {
    if (isEmail && paused) return " · paused";
    if (next === undefined) return "";
    // The server may not withdraw a message until its turn comes.
    return isEmail && cutShort
      ? ` · checked again ${formatTimePhrase(next)}, and withdrawn if no longer wanted`
      : ` · next attempt ${formatTimePhrase(next)}`;
  };
  if (execution.owed.length === 0) return null;
  return (
    <ul className={style.pending} aria-label="Pending actions">
      {execution.owed.map(({ number, action, next }) => (
        <li key={String(number)}>
          <Tag tone="quiet" icon="clock">
            Pending
          </Tag>{" "}
          {actionName(action)}
          <MutedText>{note(action?.kind === "email", next)}</MutedText>
        </li>
      ))}
    </ul>
  );
}

/** One execution: where it is, why it waits, what can be done. A `brief` card links to the execution's page. */
export function ExecutionCard({ workspace, id, brief }: { workspace: string; id: string; brief?: boolean }) {
  const read = useRead(Executions.method.why, { execution: { workspace, id } });
  const [deed, setDeed] = useState<ManualOperation>();
  const execution = read.data?.execution;
  const versions = useMemo(
    () => (execution ? [{ name: execution.journey, version: execution.version }] : []),
    [execution],
  );
  const find = useJourneys(workspace, versions);
  const broadcastTitle = useBroadcastTitles(workspace);
  const journey = versions[0] && find(versions[0]);
  return (
    <section
      className={style.card}
      aria-label={execution ? `Record in ${journey?.title ?? execution.journey}` : "Record"}
    >
      <ReadResult read={read}>
        {(why) => {
          if (!execution) return null;
          const name = journeyTitle({ name: execution.journey, title: journey?.title }, broadcastTitle);
          const stage = stageTitleLookup(journey)(execution.stage);
          const { instance } = execution;
          return (
            <>
              <div className={style.cardHead}>
                <div>
                  <h2>
                    {brief ? (
                      <Link to={{ page: "execution", id }}>{name}</Link>
                    ) : (
                      <Link to={{ page: "journey", name: execution.journey }}>{name}</Link>
                    )}{" "}
                    <small>{[!brief && `version ${execution.version}`, instance].filter(Boolean).join(" · ")} </small>
                  </h2>
                  <p className={style.where}>
                    {(isInProgress(execution) || stage !== humaniseId(execution.outcome ?? "")) && <b>{stage}</b>}
                    {isInProgress(execution) && (
                      <span title={formatExactTime(execution.enteredOccurred)}>
                        for {formatElapsed(execution.enteredOccurred)}
                      </span>
                    )}
                    <StatusTag execution={execution} />
                    <ExecutionFlags execution={execution} />
                  </p>
                </div>
                <div className={style.deeds}>
                  {availableOperations(execution).map((one) => (
                    <Button needs={operationPermission(one)} key={one} small onClick={() => setDeed(one)}>
                      {operationLabels[one]}
                    </Button>
                  ))}
                </div>
              </div>
              <IncidentNotice
                workspace={workspace}
                execution={execution}
                journey={journey}
                clear={() => setDeed("clear")}
              />
              <p className={style.summary}>
                <WhySummary workspace={workspace} why={why} journey={journey} />
                {why.refusedEntry !== "" && <InlineCode>{` Since then, ${why.refusedEntry}.`}</InlineCode>}
              </p>
              {why.outOfOrder.length > 0 && (
                <Notice tone="warn">{why.outOfOrder.map((advice) => rewordOrderAdvice(advice)).join(" ")}</Notice>
              )}
              <PendingActions execution={execution} />
              <TransitionList folded={brief} workspace={workspace} why={why} journey={journey} />
              {deed && (
                <ManualOperationDialog
                  deed={deed}
                  workspace={workspace}
                  executions={[execution]}
                  journey={journey}
                  close={() => setDeed(undefined)}
                />
              )}
            </>
          );
        }}
      </ReadResult>
    </section>
  );
}
