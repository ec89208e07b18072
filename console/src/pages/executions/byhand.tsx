// Dialogs for manual operations on one or more executions.
import { useState } from "react";
import type { Journey } from "../../document";
import { callWrite, type Execution, Executions, type FailedInfo, refreshAll, Status } from "../../api";
import { Checkbox, ConfirmDialog, useBatch, useActorFields } from "../../components";
import { formatList, pluralise } from "../../format/numbers";
import { describePlace } from "../../document/place-words";
import style from "./executions.module.css";
import { actionName } from "../../api/executions/actions";
import { stageTitleLookup } from "../../api/journeys/journey";
import { type TitleLookup, useTitleLookup } from "../../api/journeys/titles";
import { useRoute } from "../../routing";
import { useTitledJourney, useWording } from "../../api/signals/wording";
import { describeActions, describeEnd, describeMove, optionalActions } from "./move-effects";

export type ManualOperation = "move" | "hold" | "resume" | "stop" | "clear";

interface Props {
  workspace: string;
  executions: readonly Execution[];
  /** The executions' journey version, if they all share one. */
  journey: Journey | undefined;
  close: () => void;
}

export const customerText = ({ customer }: Execution) => customer?.value ?? "Unknown customer";
const executionLabel = (execution: Execution, titles: TitleLookup) =>
  `${customerText(execution)} · ${titles.journey(execution.journey)}`;

function useExecutionCommandBatch(
  executions: readonly Execution[],
  run: (execution: Execution, id: string) => Promise<unknown>,
) {
  const titles = useTitleLookup(useRoute().workspace);
  const items = executions.map((item) => ({ item, key: item.id, label: executionLabel(item, titles) }));
  const { act, results } = useBatch(items, run);
  return { results, act: () => act().finally(refreshAll) };
}

/** The fields common to all commands: the execution, the stage visit that the user saw, the actor and the reason. */
const commonCommandFields = (workspace: string, execution: Execution, id: string, actor: string, reason: string) => ({
  execution: { workspace, id: execution.id },
  id,
  actor,
  reason,
  expectedVisit: execution.visit,
});

const describeTargets = (executions: readonly Execution[]) => {
  const [first] = executions;
  return executions.length === 1 && first ? customerText(first) : pluralise(executions.length, "record");
};

function MoveDialog({ workspace, executions, journey: written, close }: Props) {
  const journey = useTitledJourney(workspace, written);
  const wording = useWording(workspace, written?.definition);
  const who = useActorFields();
  const [to, setTo] = useState("");
  const [runActions, setRunActions] = useState(true);
  const title = stageTitleLookup(journey);
  const here = new Set(executions.map((execution) => execution.stage));
  const stages = (journey?.stages ?? []).filter((stage) => here.size > 1 || !here.has(stage.name));
  const optionalFrom = (stage: string) => (journey ? optionalActions(journey, stage, to) : []);
  const optional = (journey?.stages ?? [])
    .filter(({ name }) => here.has(name))
    .flatMap((stage) => describeActions(stage, optionalFrom(stage.name), wording));
  const { act, results } = useExecutionCommandBatch(executions, (execution, id) =>
    callWrite(Executions.method.override, {
      command: commonCommandFields(workspace, execution, id, who.actor(), who.reason),
      to,
      runActions: runActions && optionalFrom(execution.stage).length > 0,
    }),
  );
  return (
    <ConfirmDialog
      title={`Move ${describeTargets(executions)}`}
      verb={to === "" ? "Move" : `Move to ${title(to)}`}
      needs={[...who.needs, ...(to === "" ? ["a stage"] : [])]}
      close={close}
      act={act}
      done={`${describeTargets(executions)} moved to ${title(to)}`}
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
            {stage.end !== undefined && <small>{describeEnd(stage.end)}</small>}
          </label>
        ))}
      </fieldset>
      <p className={style.follows}>{journey && describeMove(journey, [...here], to, wording)}</p>
      {optional.length > 0 && (
        <Checkbox
          label="Also run the steps on the way"
          hint={formatList(optional)}
          checked={runActions}
          onChange={(event) => setRunActions(event.target.checked)}
        />
      )}
      {results}
    </ConfirmDialog>
  );
}

const simpleOperations = {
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

function SimpleOperationDialog({
  deed,
  workspace,
  executions,
  close,
}: Props & { deed: keyof typeof simpleOperations }) {
  const who = useActorFields();
  const { verb, one, done, text, danger } = simpleOperations[deed];
  const { act, results } = useExecutionCommandBatch(executions, (execution, id) => {
    const command = commonCommandFields(workspace, execution, id, who.actor(), who.reason);
    if (deed === "stop") return callWrite(Executions.method.stop, { command });
    return callWrite(Executions.method[deed === "clear" ? "clearIncident" : deed], command);
  });
  return (
    <ConfirmDialog
      title={`${verb} ${describeTargets(executions)}`}
      verb={executions.length === 1 ? one : `${verb} ${describeTargets(executions)}`}
      danger={danger}
      needs={who.needs}
      close={close}
      act={act}
      done={`${describeTargets(executions)} ${done}`}
    >
      <p>{text}</p>
      {who.fields}
      {results}
    </ConfirmDialog>
  );
}

export function ManualOperationDialog({ deed, ...props }: Props & { deed: ManualOperation }) {
  return deed === "move" ? <MoveDialog {...props} /> : <SimpleOperationDialog {...props} deed={deed} />;
}

/** The operations available for an execution in its current status. */
export const availableOperations = (execution: Execution): ManualOperation[] =>
  execution.status === Status.HELD
    ? ["resume", "move", "stop"]
    : execution.status === Status.ACTIVE
      ? ["move", "hold", "stop"]
      : [];

export const operationPermission = (deed: ManualOperation) =>
  deed === "move" ? "executions.override" : "executions.act";

export const operationLabels: Record<ManualOperation, string> = {
  move: "Move…",
  hold: "Pause…",
  resume: "Resume…",
  stop: "Stop…",
  clear: "Clear incident…",
};

export function RetryOrSkipDialog({
  skip,
  workspace,
  execution,
  action,
  journey,
  close,
}: Omit<Props, "executions"> & { skip: boolean; execution: Execution; action: FailedInfo }) {
  const who = useActorFields({ optional: !skip });
  const [newKey, setNewKey] = useState(false);
  const what = actionName(action.action);
  // An action that could not be rendered was never sent, so no receiver has seen its key.
  const wasSent = action.attempts > 0;
  const { act } = useExecutionCommandBatch([execution], (_, id) => {
    // The request identifies the action by number, so it is valid even if the execution has since changed stage.
    const reason = who.reason || "retried from the console";
    const command = { ...commonCommandFields(workspace, execution, id, who.actor(), reason), expectedVisit: undefined };
    const request = { command, action: action.number };
    return skip
      ? callWrite(Executions.method.skipAction, request)
      : callWrite(Executions.method.retryAction, { ...request, newKey });
  });
  return (
    <ConfirmDialog
      title={`${skip ? "Skip" : "Retry"} ${what}`}
      verb={skip ? "Skip action" : "Retry action"}
      danger={skip}
      needs={who.needs}
      close={close}
      act={act}
      done={skip ? "Action skipped" : "Action queued for retry"}
    >
      <p>
        {describePlace(action.action?.place ?? "", stageTitleLookup(journey))}{" "}
        {wasSent ? `failed after ${pluralise(action.attempts, "attempt")}` : "could not be prepared"}: {action.error}
      </p>
      {!skip && !wasSent && <p>A retry prepares it again with the customer’s current values.</p>}
      {who.fields}
      {!skip && wasSent && (
        <Checkbox
          label="Use a new idempotency key"
          hint="The receiver treats it as a new request, even if it processed the first one."
          checked={newKey}
          onChange={(event) => setNewKey(event.target.checked)}
        />
      )}
    </ConfirmDialog>
  );
}
