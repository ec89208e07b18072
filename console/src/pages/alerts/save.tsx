// What the dialogs that change alert settings share.
import { clone, create } from "@bufbuild/protobuf";
import type { ComponentProps } from "react";
import { ConfirmDialog, SelectField, TextField, useActorFields } from "../../components";
import { type DurationUnit, durationUnits } from "../../document/duration";
import { callWrite, refreshAll } from "../../api";
import { Alerts, type AlertSettings, type AlertSettingsResponse, AlertSettingsSchema } from "../../api/journeys/alerts";
import style from "./alerts.module.css";

export interface SettingsProps {
  workspace: string;
  current: AlertSettingsResponse;
}

type SaveDialogProps = SettingsProps &
  Omit<ComponentProps<typeof ConfirmDialog>, "act" | "done"> & { edit: (settings: AlertSettings) => void };

/** Applies `edit` to the latest settings, so that other people's changes are kept. */
export function SaveDialog({ workspace, current, edit, needs = [], children, ...dialog }: SaveDialogProps) {
  const who = useActorFields({ why: false });
  const save = () => {
    const settings = clone(AlertSettingsSchema, current.settings ?? create(AlertSettingsSchema));
    edit(settings);
    return callWrite(Alerts.method.putSettings, { workspace, settings, actor: who.actor() }).finally(refreshAll);
  };
  return (
    <ConfirmDialog {...dialog} needs={[...who.needs, ...needs]} act={save} done="Alert settings saved">
      {who.fields}
      {children}
    </ConfirmDialog>
  );
}

/** A duration as it is typed. An empty count means that it is not set. */
export interface DurationDraft {
  count: string;
  unit: DurationUnit;
}

const offeredUnits = ["s", "m", "h", "d"] as const;

export function toDurationDraft(seconds: number | undefined): DurationDraft {
  if (seconds === undefined) return { count: "", unit: "h" };
  const unit =
    seconds === 0 ? "s" : (offeredUnits.findLast((one) => seconds % durationUnits[one].seconds === 0) ?? "s");
  return { count: String(seconds / durationUnits[unit].seconds), unit };
}

export const draftToSeconds = ({ count, unit }: DurationDraft) =>
  count === "" ? undefined : Number(count) * durationUnits[unit].seconds;

interface DurationFieldProps {
  label: string;
  hint: string;
  min: number;
  value: DurationDraft;
  set: (value: DurationDraft) => void;
}

export function DurationField({ label, hint, min, value, set }: DurationFieldProps) {
  return (
    <div className={style.duration} role="group" aria-label={label}>
      <TextField
        label={label}
        hint={hint}
        type="number"
        min={min}
        max={9_999}
        value={value.count}
        onChange={({ target }) => set({ ...value, count: target.value })}
      />
      <SelectField
        label="Unit"
        value={value.unit}
        onChange={({ target }) => set({ ...value, unit: target.value as DurationUnit })}
      >
        {offeredUnits.map((unit) => (
          <option key={unit} value={unit}>
            {durationUnits[unit].name}s
          </option>
        ))}
      </SelectField>
    </div>
  );
}
