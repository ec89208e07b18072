// Dialogs for manual operations on one or more executions.
import { type ReactNode, useState } from "react";
import type { Journey } from "../../document";
import { change, type Execution, Executions, type FailedInfo, refreshAll, Status } from "../../api";
import { Check, Decision, useBatch, useWho } from "../../components";
import { list, many } from "../../format/numbers";
import { placeWords } from "../../document/place-words";
import style from "./executions.module.css";
import { actionName } from "../../api/executions/actions";
import { titles } from "../../api/executions/why";

export type Deed = "move" | "hold" | "resume" | "stop" | "clear";

interface Props {
  workspace: string;
  executions: readonly Execution[];
  /** The executions' journey version, if they all share one. */
  journey: Journey | undefined;
  close: () => void;
}

export const customerText = ({ customer }: Execution) => customer?.value ?? "Unknown customer";
const labelOf = (execution: Execution) => `${customerText(execution)} · ${execution.journey}`;

function useCommands(executions: readonly Execution[], run: (execution: Execution, id: string) => Promise<unknown>) {
  const items = executions.map((item) => ({ item, key: item.id, label: labelOf(item) }));
  const { act, results } = useBatch(items, run);
  return { results, act: () => act().finally(refreshAll) };
}

/** The fields common to all commands: the execution, the stage visit that the user saw, the actor and the reason. */
const commandOf = (workspace: string, execution: Execution, id: string, actor: string, reason: string) => ({
  execution: { workspace, id: execution.id },
  id,
  actor,
  reason,
  expectedVisit: execution.visit,
});

const whom = (executions: readonly Execution[]) => {
  const [first] = executions;
  return executions.length === 1 && first ? customerText(first) : many(executions.length, "record");
};

function follows(journey: Journey | undefined, to: string): ReactNode {
  const stage = journey?.stages.find((one) => one.name === to);
  if (!stage) return null;
  if (stage.end !== undefined) return `This ends the journey as ${stage.end.replaceAll("_", " ")}.`;
  const ways = stage.ways.filter((way) => !way.stays).map((way) => way.text);
  return ways.length === 0
    ? "This stage has no transitions."
    : `Then waits for: ${list(ways.slice(0, 3), "or")}${ways.length > 3 ? " …" : ""}.`;
}

function Move({ workspace, executions, journey, close }: Props) {
  const who = useWho();
  const [to, setTo] = useState("");
  const [runActions, setRunActions] = useState(true);
  const title = titles(journey);
  const here = new Set(executions.map((execution) => execution.stage));
  const stages = (journey?.stages ?? []).filter((stage) => here.size > 1 || !here.has(stage.name));
  const { act, results } = useCommands(executions, (execution, id) =>
    change(Executions.method.override, {
      command: commandOf(workspace, execution, id, who.actor(), who.reason),
      to,
      runActions,
    }),
  );
  return (
    <Decision
      title={`Move ${whom(executions)}`}
      verb={to === "" ? "Move" : `Move to ${title(to)}`}
      needs={[...who.needs, ...(to === "" ? ["a stage"] : [])]}
      close={close}
      act={act}
      done={`${whom(executions)} moved to ${title(to)}`}
    >
      {who.fields}
      <fieldset className={style.stages}>
        <legend>Next stage</legend>
        {stages.map((stage) => (
          <label key={stage.name}>
            <input
              type="radio"
              name="to"
              value={stage.name}
              checked={to === stage.name}
              onChange={() => setTo(stage.name)}
            />
            <span>{stage.title}</span>
            {stage.end !== undefined && <small>ends as {stage.end.replaceAll("_", " ")}</small>}
          </label>
        ))}
      </fieldset>
      <Check
        label="Run exit and entry actions"
        hint="Sends emails and webhooks as a normal transition would."
        checked={runActions}
        onChange={(event) => setRunActions(event.target.checked)}
      />
      <p className={style.follows}>{follows(journey, to)}</p>
      {results}
    </Decision>
  );
}

const simple = {
  hold: {
    verb: "Pause",
    one: "Pause record",
    done: "paused",
    text: "Signals, deadlines and unsent messages wait until you resume the record.",
    danger: false,
  },
  resume: {
    verb: "Resume",
    one: "Resume record",
    done: "resumed",
    text: "Queued signals and deadlines are processed now, in order.",
    danger: false,
  },
  stop: {
    verb: "Stop",
    one: "Stop record",
    done: "stopped",
    text: "The customer leaves the journey now. This can't be undone.",
    danger: true,
  },
  clear: {
    verb: "Clear the incident for",
    one: "Clear incident",
    done: "cleared",
    text: "Closes the incident and skips its failed actions. The customer stays in the current stage.",
    danger: false,
  },
} as const;

function Simple({ deed, workspace, executions, close }: Props & { deed: keyof typeof simple }) {
  const who = useWho();
  const { verb, one, done, text, danger } = simple[deed];
  const { act, results } = useCommands(executions, (execution, id) => {
    const command = commandOf(workspace, execution, id, who.actor(), who.reason);
    if (deed === "stop") return change(Executions.method.stop, { command });
    return change(Executions.method[deed === "clear" ? "clearIncident" : deed], command);
  });
  return (
    <Decision
      title={`${verb} ${whom(executions)}`}
      verb={executions.length === 1 ? one : `${verb} ${whom(executions)}`}
      danger={danger}
      needs={who.needs}
      close={close}
      act={act}
      done={`${whom(executions)} ${done}`}
    >
      <p>{text}</p>
      {who.fields}
      {results}
    </Decision>
  );
}

export function ByHand({ deed, ...props }: Props & { deed: Deed }) {
  return deed === "move" ? <Move {...props} /> : <Simple {...props} deed={deed} />;
}

/** The operations available for an execution in its current status. */
export const deedsFor = (execution: Execution): Deed[] =>
  execution.status === Status.HELD
    ? ["resume", "move", "stop"]
    : execution.status === Status.ACTIVE
      ? ["move", "hold", "stop"]
      : [];

export const deedNeeds = (deed: Deed) => (deed === "move" ? "executions.override" : "executions.act");

export const deedWords: Record<Deed, string> = {
  move: "Move…",
  hold: "Pause…",
  resume: "Resume…",
  stop: "Stop…",
  clear: "Clear incident…",
};

export function Settle({
  skip,
  workspace,
  execution,
  action,
  journey,
  close,
}: Omit<Props, "executions"> & { skip: boolean; execution: Execution; action: FailedInfo }) {
  const who = useWho({ optional: !skip });
  const [newKey, setNewKey] = useState(false);
  const what = actionName(action.action);
  // An action that could not be rendered was never sent, so no receiver has seen its key.
  const wasSent = action.attempts > 0;
  const { act } = useCommands([execution], (_, id) => {
    // The request identifies the action by number, so it is valid even if the execution has since changed stage.
    const reason = who.reason || "retried from the console";
    const command = { ...commandOf(workspace, execution, id, who.actor(), reason), expectedVisit: undefined };
    const request = { command, action: action.number };
    return skip
      ? change(Executions.method.skipAction, request)
      : change(Executions.method.retryAction, { ...request, newKey });
  });
  return (
    <Decision
      title={`${skip ? "Skip" : "Retry"} ${what}`}
      verb={skip ? "Skip action" : "Retry action"}
      danger={skip}
      needs={who.needs}
      close={close}
      act={act}
      done={skip ? "Action skipped" : "Action queued for retry"}
    >
      <p>
        {placeWords(action.action?.place ?? "", titles(journey))}{" "}
        {wasSent ? `failed after ${many(action.attempts, "attempt")}` : "could not be prepared"}: {action.error}
      </p>
      {!skip && !wasSent && <p>A retry prepares it again with the customer’s current values.</p>}
      {who.fields}
      {!skip && wasSent && (
        <Check
          label="Use a new idempotency key"
          hint="The receiver treats it as a new request, even if it processed the first one."
          checked={newKey}
          onChange={(event) => setNewKey(event.target.checked)}
        />
      )}
    </Decision>
  );
}
