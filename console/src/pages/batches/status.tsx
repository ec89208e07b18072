// A batch's state and progress, and the controls that change them.
import { useState } from "react";
import { usePermissions } from "../../routing";
import { callWrite, refreshAll } from "../../api";
import {
  type Batch,
  Batches,
  BatchState,
  describeOperation,
  operationPermissions,
  processedCount,
} from "../../api/executions/batches";
import { useTitleLookup } from "../../api/journeys/titles";
import {
  Button,
  ConfirmDialog,
  type IconName,
  MutedText,
  Tag,
  TextField,
  type Tone,
  useActorFields,
} from "../../components";
import { bindInput } from "../../components/submit";
import { formatNumber } from "../../format/numbers";
import style from "./batches.module.css";

const stateStyles: Record<BatchState, readonly [label: string, tone: Tone, icon: IconName]> = {
  [BatchState.UNSPECIFIED]: ["Unknown", "quiet", "question"],
  [BatchState.LISTING]: ["Listing records", "accent", "search"],
  [BatchState.RUNNING]: ["Running", "accent", "play"],
  [BatchState.PAUSED]: ["Paused", "held", "pause"],
  [BatchState.CANCELLING]: ["Cancelling", "warn", "clock"],
  [BatchState.COMPLETED]: ["Completed", "good", "check"],
  [BatchState.CANCELLED]: ["Cancelled", "quiet", "stop"],
  [BatchState.FAILED]: ["Failed", "bad", "warning"],
};

export function StateTag({ batch }: { batch: Batch }) {
  const [label, tone, icon] = stateStyles[batch.state] ?? stateStyles[BatchState.UNSPECIFIED];
  return (
    <Tag tone={tone} icon={icon}>
      {label}
    </Tag>
  );
}

export function BatchProgress({ batch }: { batch: Batch }) {
  if (batch.total === undefined) return null;
  if (batch.total === 0n) return <MutedText>No records</MutedText>;
  const done = processedCount(batch);
  return (
    <span className={style.progress}>
      <progress aria-label={`Progress of batch ${batch.number}`} value={Number(done)} max={Number(batch.total)} />
      {formatNumber(done)} of {formatNumber(batch.total)}
    </span>
  );
}

const controlTexts = {
  pause: {
    verb: "Pause",
    done: "paused",
    text: "No further records are changed until you resume the batch.",
  },
  resume: {
    verb: "Resume",
    done: "resumed",
    text: "The batch continues where it stopped. Records that no longer match its filter are skipped.",
  },
  cancel: {
    verb: "Cancel",
    done: "cancelled",
    text: "The remaining records are left as they are. Changes that were already made are not undone.",
  },
} as const;
type ControlAction = keyof typeof controlTexts;

interface Props {
  workspace: string;
  batch: Batch;
}

function ControlDialog({ workspace, batch, control, close }: Props & { control: ControlAction; close: () => void }) {
  const who = useActorFields({ why: false });
  const [rate, setRate] = useState(String(batch.rate));
  const titles = useTitleLookup(workspace, batch.filter?.journeys);
  const { verb, done, text } = controlTexts[control];
  const submit = async () => {
    const request = { workspace, number: batch.number, actor: who.actor() };
    await (control === "resume"
      ? callWrite(Batches.method.resume, { ...request, rate: Number(rate) })
      : callWrite(Batches.method[control], request));
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`${verb} batch ${batch.number}: ${describeOperation(batch, titles)}`}
      verb={`${verb} batch`}
      danger={control === "cancel"}
      needs={[...who.needs, ...(/^[1-9]\d{0,5}$/.test(rate) ? [] : ["a rate"])]}
      close={close}
      act={submit}
      done={`Batch ${batch.number} ${done}`}
    >
      <p>{text}</p>
      {control === "resume" && (
        <TextField label="Records per second" inputMode="numeric" {...bindInput(rate, setRate)} />
      )}
      {who.fields}
    </ConfirmDialog>
  );
}

export function BatchControls({ workspace, batch, small }: Props & { small?: boolean }) {
  const can = usePermissions();
  const [open, setOpen] = useState<ControlAction>();
  const offered: ControlAction[] = [];
  if (batch.state === BatchState.LISTING || batch.state === BatchState.RUNNING) offered.push("pause", "cancel");
  if (batch.state === BatchState.PAUSED) {
    if (operationPermissions(batch.operation?.operation.case).every(can)) offered.push("resume");
    offered.push("cancel");
  }
  return (
    <span className={style.controls}>
      {offered.map((control) => (
        <Button key={control} needs="executions.act" small={small} onClick={() => setOpen(control)}>
          {controlTexts[control].verb}…
        </Button>
      ))}
      {open && <ControlDialog workspace={workspace} batch={batch} control={open} close={() => setOpen(undefined)} />}
    </span>
  );
}
