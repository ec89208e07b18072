// One step of a test: what the test customer does, and what the journey does in response.
import { useState } from "react";
import {
  type Journey,
  type Path,
  type Value,
  type ValueMap,
  isMap,
  textOf,
  humaniseId,
  valueAt,
  toStringList,
} from "../../document";
import { actionKey, actionKinds, isActionKind } from "../../document/actions";
import { spellOutDuration } from "../../document/duration";
import { describeReportedTeam } from "../../document/members";
import { Button, Icon, IconButton, type IconName, ScreenReaderText } from "../../components";
import { actionIcons } from "../../components/drawing";
import { isGeneratedJourney } from "../../format/states";
import { formatDateTime, toDate } from "../../format/times";
import { type TriedAction, type TriedStep, readJson } from "../../api";
import { findStage, stageTitle } from "../../api/journeys/journey";
import { isMemberEmail } from "../../api/executions/actions";
import { describeEffect, timelineItems } from "../../api/executions/timeline";
import { CommittingInput, DurationInput } from "./forms/input";
import { PairRows, parseValue, formatValue } from "./forms/pairs";
import { InlineCode } from "../../components/inline-code";
import { readEmailActivities } from "../../document/email-activity";
import { readKeptFields } from "./signal-data/kept-fields";
import { describeMemberships } from "./team-steps";
import type { JourneyTestStep } from "./trial";
import { parsePlace } from "../../document/place";
import { decodeActionError } from "../../api/core/legacy";
import style from "./try.module.css";

/** A step's `time` is an offset from the signal's arrival, such as `-2h`, or else a time. */
const isOffset = (time: string) => time.startsWith("-");

function describeStepCauses(
  step: JourneyTestStep,
  journey: Journey,
  signalTitle: (type: string) => string,
): { icon: IconName; words: string }[] {
  const text = (...path: string[]) => textOf(valueAt(step, path));
  const time = text("time");
  const all: [string, IconName, string][] = [
    ["after", "clock", `Skip ahead ${spellOutDuration(text("after"))}`],
    ["at", "clock", `Skip to ${text("at")}`],
    ["signal", "signal", signalTitle(text("signal"))],
    ["time", "clock", isOffset(time) ? `Happened ${spellOutDuration(time.slice(1))} earlier` : `Happened at ${time}`],
    ["result", "action", `${humaniseId(text("result", "action"))} ${text("result", "is")}`.trim()],
    ["override", "hand", `Move to ${stageTitle(journey, text("override"))}`],
    ["hold", "pause", `Pause: ${text("hold")}`],
    ["resume", "play", `Resume: ${text("resume")}`],
    ["stop", "stop", `Stop: ${text("stop")}`],
  ];
  const causes = all.filter(([key]) => text(key) !== "").map(([, icon, words]) => ({ icon, words }));
  causes.push(...describeMemberships(step).map((words) => ({ icon: "plus" as const, words })));
  return causes.length > 0 ? causes : [{ icon: "question", words: "Check" }];
}

interface ResultLine {
  at?: bigint;
  icon?: IconName;
  text: string;
  tone?: string;
}

/** Why an action was skipped in the step that created it, if it was. */
function findSkipReason({ entries }: TriedStep, { execution, number }: TriedAction): string | undefined {
  const parts = entries.flatMap((entry) => entry.parts).filter((part) => part.execution === execution);
  for (const { what } of parts.flatMap(({ events }) => events)) {
    const outcome = what.case === "settled" && what.value.action === number ? what.value.outcome?.outcome : undefined;
    if (outcome?.case === "skipped") return outcome.value;
  }
  return undefined;
}

function actionResults(
  { at, action, subject, error, warnings }: TriedAction,
  skipReason: string | undefined,
): ResultLine[] {
  if (!action || !isActionKind(action.kind)) return [];
  const kind = isMemberEmail(action) ? "email" : action.kind;
  const to = describeReportedTeam(action.to) ?? action.to;
  const body = readJson(action.body) as Value | undefined;
  const field = (key: string) => textOf(valueAt(body, [key]));
  const tags = toStringList(valueAt(body, ["tags"])).join(", ");
  const about = {
    add_tags: tags,
    remove_tags: tags,
    email: subject || field("subject") || humaniseId(field("template")),
    task: field("title"),
    signal: field("type"),
    log: field("text"),
  }[kind as string];
  const text = `${actionKinds[kind].verb}${about ? ` “${about}”` : ""}${to === "" ? "" : ` (${to})`}`;
  if (skipReason !== undefined)
    return [{ at, icon: "blocked", text: `${text} is skipped (${skipReason})`, tone: "warn" }];
  return [
    {
      at,
      icon: actionIcons[kind],
      ...(error === "" ? { text } : { text: `${text} fails: ${explainFailure(error)}`, tone: "bad" }),
    },
    ...warnings.map((warning): ResultLine => ({ icon: "warning", text: warning, tone: "warn" })),
  ];
}

/** Why something failed, with advice for the usual cause. */
function explainFailure(message: string): string {
  const { error, missing } = decodeActionError(message);
  if (missing === undefined) return error;
  return `${missing} is not set. Give it a value with Edit data, or add a fallback such as \`| default: "there"\`.`;
}

/** The action at a place such as `stage/registered/enter/0`. */
export function actionAt(journey: Journey, place: string) {
  const actions = findStage(journey, parsePlace(place).stage ?? "")?.actions;
  return actions?.find(({ path }) => actionKey(path.slice(2)) === actionKey(place));
}

/** What happened during a step, oldest first, with a line for each action and each incident. */
function stepResultLines(
  step: JourneyTestStep,
  tried: TriedStep,
  journey: Journey,
  signalTitle: (type: string) => string,
): ResultLine[] {
  // A failure is reported by the action, its result, an incident and the test. It is shown once.
  const errors = tried.actions.map(({ error }) => error).filter((error) => error !== "");
  const isShown = (text: string) => errors.some((error) => text.includes(error));
  const derivedVariables = new Set([
    ...readKeptFields(journey.definition).map(({ name }) => name),
    ...readEmailActivities(journey.definition).keys(),
  ]);
  const results = tried.entries.flatMap((entry): ResultLine[] => {
    const incidents = entry.parts
      .flatMap(({ events }) => events)
      .flatMap(({ what }) => (what.case === "incident" && !isShown(what.value.message) ? [what.value] : []));
    errors.push(...incidents.map(({ message }) => message));
    const parts = entry.parts.map((part) => ({
      ...part,
      events: part.events.filter(({ what }) => {
        // An action of this step says on its own line that it was skipped.
        if (what.case === "settled" && what.value.outcome?.outcome.case === "skipped")
          return !tried.actions.some(
            ({ execution, number }) => execution === part.execution && number === what.value.action,
          );
        if (what.case === "settled")
          return what.value.outcome?.outcome.case !== "failed" || !isShown(what.value.outcome.outcome.value);
        // Of the execution that delivers a member's email, only the email matters.
        if (isGeneratedJourney(part.journey) && what.case !== "unrendered") return false;
        // The builder keeps these for later steps, under names that the author never sees.
        if (what.case === "variable") return !derivedVariables.has(what.value.name);
        if (what.case === "seen") return parsePlace(what.value.place).part !== "deadline";
        if (what.case === "unrendered") return what.value.context?.lacksAddress === true;
        return what.case !== "action" && what.case !== "incident";
      }),
    }));
    const effects = timelineItems([{ ...entry, parts }], () => journey)
      .flatMap((item) => item.effects)
      .filter(({ tone }) => tone !== "quiet")
      .map((effect) => ({ text: describeEffect(effect, signalTitle), tone: effect.tone }));
    const actions = tried.actions.filter(({ execution, number }) =>
      entry.parts.some((part) => part.execution === execution && part.events.some((event) => event.number === number)),
    );
    return [
      ...effects.map(({ text, tone }) => ({ at: entry.at, text: text.charAt(0).toUpperCase() + text.slice(1), tone })),
      ...actions.flatMap((action) => actionResults(action, findSkipReason(tried, action))),
      ...incidents.map(({ place, message }): ResultLine => {
        const action = actionAt(journey, place);
        const text = `${action ? `“${action.label}” fails` : "Incident"}: ${explainFailure(message)}`;
        return { at: entry.at, icon: "cross", text, tone: "bad" };
      }),
    ];
  });

  const allEvents = tried.entries.flatMap(({ parts }) => parts.flatMap(({ events }) => events));
  for (const { fate } of tried.parts) {
    if (fate?.fate.case !== "refused") continue;
    const { reason } = fate.fate.value;
    const isInTimeline = allEvents.some(({ what }) => what.case === "refused" && what.value.reason === reason);
    if (!isInTimeline && !results.some(({ text }) => text.includes(reason)))
      results.push({ at: tried.at, icon: "blocked", text: `Entry refused: ${reason}`, tone: "warn" });
  }
  if (results.length === 0) {
    const statesMembership = step["member_of"] !== undefined;
    const isRemembered =
      statesMembership || allEvents.some(({ what }) => what.case === "variable" && what.value.changed);
    const outcome = isRemembered ? "Remembered for a later step" : "Nothing happens";
    const text = tried.receipt === "no_match" && !statesMembership ? "No entry trigger matches this signal" : outcome;
    results.push({ at: tried.at, text, tone: "quiet" });
  }
  if (tried.refused !== "") results.push({ text: `Refused: ${tried.refused}`, tone: "bad" });
  return [
    ...results,
    ...tried.failures
      .filter((text) => !isShown(text))
      .map((text): ResultLine => ({ icon: "cross", text, tone: "bad" })),
  ];
}

function StepData({
  title,
  noun,
  value,
  change,
}: {
  title: string;
  noun: string;
  value: Value | undefined;
  change: (value: ValueMap | undefined) => void;
}) {
  const entries = isMap(value) ? value : {};
  const write = (pairs: [string, Value | undefined][]) => {
    const kept = pairs.filter((pair): pair is [string, Value] => pair[1] !== undefined);
    change(kept.length > 0 ? Object.fromEntries(kept) : undefined);
  };
  return (
    <div role="group" aria-label={title}>
      <h3>{title}</h3>
      <PairRows
        entries={entries}
        noun={noun}
        set={(name, next) => write(Object.entries({ ...entries, [name]: next }))}
        rename={(from, to) => write(Object.entries(entries).map(([name, other]) => [name === from ? to : name, other]))}
      />
    </div>
  );
}

/** When the signal happened. A time that was written in the test file is edited as text. */
function StepTime({ time, change }: { time: string; change: (time: string | undefined) => void }) {
  const isRelative = time === "" || isOffset(time);
  const label = isRelative ? "Happened earlier by" : "Happened at";
  return (
    <div>
      <h3>{label}</h3>
      <div className={style.time}>
        {isRelative ? (
          <DurationInput
            control={{ "aria-label": label, placeholder: "0" }}
            label={label}
            text={time.slice(1)}
            initialUnit="m"
            commit={(delay) => change(delay === "" ? undefined : `-${delay}`)}
          />
        ) : (
          <CommittingInput code whole aria-label={label} value={time} commit={(text) => change(text || undefined)} />
        )}
      </div>
    </div>
  );
}

interface StepLineProps {
  step: JourneyTestStep;
  tried: TriedStep | undefined;
  journey: Journey;
  /** When the test started. Dates in other years show the year. */
  start: bigint;
  signalTitle: (type: string) => string;
  change: (key: Path, value: Value | undefined) => void;
  /** Only the last step can be removed. */
  remove: (() => void) | undefined;
}

export function StepLine({ step, tried, journey, start, signalTitle, change, remove }: StepLineProps) {
  const [editing, setEditing] = useState(false);
  const failed = (tried?.failures.length ?? 0) > 0;
  const gives = valueAt(step, ["result", "gives"]);
  return (
    <li className={style.step} data-failed={failed}>
      <div className={style.cause}>
        {describeStepCauses(step, journey, signalTitle).map(({ icon, words }) => (
          <span key={words}>
            <Icon name={icon} size={14} /> {words}
          </span>
        ))}
        {step["signal"] !== undefined && (
          <Button small look="quiet" aria-expanded={editing} onClick={() => setEditing(!editing)}>
            {editing ? "Hide data" : "Edit data"}
          </Button>
        )}
        {valueAt(step, ["result", "is"]) === "done" && (
          <div className={style.gives}>
            <CommittingInput
              aria-label="Result"
              placeholder="Result"
              value={gives === undefined ? "" : formatValue(gives)}
              commit={(text) => change(["result", "gives"], text === "" ? undefined : parseValue(text))}
            />
          </div>
        )}
      </div>
      <div>
        {tried &&
          stepResultLines(step, tried, journey, signalTitle).map(({ at, icon, text, tone }, index) => (
            <p key={`${index} ${text}`} className={style.result}>
              {at === undefined ? (
                <span />
              ) : (
                <time dateTime={toDate(at).toISOString()}>{formatDateTime(at, start)}</time>
              )}
              <span data-tone={tone}>
                {icon && <Icon name={icon} size={14} />}{" "}
                {tone === "bad" || tone === "warn" ? <InlineCode>{text}</InlineCode> : text}
              </span>
            </p>
          ))}
      </div>
      <div className={style.state}>
        {step["expect"] !== undefined && tried && !failed && (
          <span data-tone="good" title="As expected">
            <Icon name="check" size={14} />
            <ScreenReaderText>As expected</ScreenReaderText>
          </span>
        )}
        {remove && <IconButton small icon="undo" label="Remove this step" onClick={remove} />}
      </div>
      {editing && (
        <div className={style.data}>
          <StepData
            title="Signal properties"
            noun="property"
            value={step["data"]}
            change={(data) => change(["data"], data)}
          />
          <StepData
            title="Customer attributes"
            noun="attribute"
            value={step["attributes"]}
            change={(data) => change(["attributes"], data)}
          />
          <StepTime time={textOf(step["time"])} change={(time) => change(["time"], time)} />
        </div>
      )}
    </li>
  );
}
