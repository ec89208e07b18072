// The side panel of a step. It shows what most people change, and the rest under Advanced.
import { useWording } from "../../../../api/signals/wording";
import { Button, IconButton, type IconName } from "../../../../components";
import { valueAt } from "../../../../document";
import { actionKinds } from "../../../../document/actions";
import { customerChangeOf, customerChanges } from "../../../../document/customer-changes";
import { SEND_SMS_OPERATION } from "../../../../document/sms";
import {
  type ActionStep,
  type EndStep,
  type Flow,
  type FlowStep,
  type TriggerStep,
  stepPath,
} from "../../../../document/steps/flow";
import { timingLabel } from "../../../../document/steps/words";
import type { Wording } from "../../../../document/wording/sentences";
import { useRoute } from "../../../../routing";
import type { Edit } from "../../edits";
import { incomingReferences } from "../../steps/flow";
import { moveFlowStep } from "../../steps/move";
import { deleteFlowStep } from "../../steps/remove";
import { ActionFields } from "../actions";
import { Advanced } from "../advanced";
import { useForm } from "../context";
import { OutcomeField, ProblemMessages, useProblemsAt } from "../fields";
import style from "../forms.module.css";
import { RareStageFields, StageNameField, rareStagePaths } from "../stage";
import { ChoiceForm } from "./choice";
import { EmailStepForm } from "./email";

type StageStep = Exclude<FlowStep, TriggerStep>;

function stepHeading(step: StageStep, { root }: Wording): string {
  if (step.kind !== "action") return { wait: "Wait", question: "Branch", split: "Split", end: "End" }[step.kind];

  const { kind, path } = step.action;
  const body = valueAt(root, [...path, kind]);
  const change = kind === "signal" && customerChangeOf(body);
  if (change) return customerChanges[change].label;
  if (valueAt(body, ["operation"]) === SEND_SMS_OPERATION) return "SMS";
  return kind === "email" ? "Email" : actionKinds[kind].verb;
}

function ActionForm({ step, wording }: { step: ActionStep; wording: Wording }) {
  const { act } = useForm();
  const { path, kind } = step.action;
  const isDuringWait = path[2] !== "enter" && !step.way;
  const timer = path[2] === "leave" ? undefined : path.slice(0, -2);
  return (
    <>
      {isDuringWait && (
        <div className={style.sectionHead}>
          {timingLabel(step, wording)}
          {timer && (
            <Button small onClick={() => act(() => ({ changes: [], reveal: timer }))}>
              Change timing
            </Button>
          )}
        </div>
      )}
      {kind === "email" ? (
        <EmailStepForm path={[...path, kind]} />
      ) : (
        <div className={style.fields}>
          <ActionFields path={path} kind={kind} />
        </div>
      )}
    </>
  );
}

function EndForm({ step: { stage } }: { step: EndStep }) {
  const paths = incomingReferences(useForm().journey, stage.name).length;
  return (
    <>
      <div className={style.fields}>
        <OutcomeField path={[...stage.path, "end"]} />
        {paths > 1 && stage.actions.length === 0 && (
          <p className={style.hint}>
            {paths} paths share this end. To change only one of them, click the + before it and choose End.
          </p>
        )}
      </div>
      <Advanced paths={[[...stage.path, "title"], [...stage.path, "stage"], ...rareStagePaths(stage)]}>
        <div className={style.fields}>
          <StageNameField stage={stage} />
        </div>
        <RareStageFields stage={stage} />
      </Advanced>
    </>
  );
}

export function StepPanel({ flow, step, close }: { flow: Flow; step: StageStep; close: () => void }) {
  const { journey, value, act, publishedStages } = useForm();
  const wording = useWording(useRoute().workspace, value);
  const path = stepPath(step);
  const problems = [...useProblemsAt(step.stage.path, false), ...useProblemsAt(path, false)];
  const editButton = (icon: IconName, label: string, edit: Edit | undefined) => (
    <IconButton small icon={icon} label={label} disabled={!edit} onClick={() => edit && act(edit)} />
  );
  // An inserted step can take the path of the one before it, and must not inherit the state of its form.
  const key = [...path, journey.stages.length, step.stage.actions.length].join(".");
  return (
    <>
      <div className={style.head}>
        <h2>{stepHeading(step, wording)}</h2>
        {step.kind !== "end" && (
          <>
            {editButton("up", "Move step up", moveFlowStep(flow, step, -1, publishedStages))}
            {editButton("down", "Move step down", moveFlowStep(flow, step, 1, publishedStages))}
            {editButton("trash", "Delete this step", deleteFlowStep(step, wording))}
          </>
        )}
        <IconButton small icon="close" label="Close panel" onClick={close} />
      </div>
      <div key={key} className={style.body}>
        <ProblemMessages problems={step.kind === "end" ? problems.filter((one) => one.path.length === 2) : problems} />
        {step.kind === "action" ? (
          <ActionForm step={step} wording={wording} />
        ) : step.kind === "end" ? (
          <EndForm step={step} />
        ) : (
          <ChoiceForm step={step} wording={wording} />
        )}
      </div>
    </>
  );
}
