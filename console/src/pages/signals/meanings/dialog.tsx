// The dialog in which the user says what a signal type means, and which of its fields hold what.
import { useState } from "react";
import { ConfirmDialog } from "../../../components";
import { RequiredSelect } from "../../../components/required-select";
import type { SignalType } from "../../../api/signals/catalogue";
import type { MeaningKind, SignalMeaning } from "../../../api/signals/meanings";
import style from "../signals.module.css";
import { type MeaningChoices, type MeaningExpressions, missingChoices, toChoices, toExpressions } from "./choices";
import { AmountUnitSelect, FieldTestRow, ItemFields, MeaningFieldSelect, type MeaningFormProps } from "./fields";
import { dataFields, guessChoices, guessMeaning } from "./guesses";

function MeaningFields({ kind, ...form }: MeaningFormProps & { kind: MeaningKind }) {
  const { type, choices } = form;
  const amountFields = kind.fields.filter((field) => field.kind === "amount");
  const amount = amountFields.map(({ name }) => choices.fields[name]).find((chosen) => chosen !== undefined);
  const hasItems = choices.fields["items"] !== undefined;
  const example = dataFields(type).find(({ expression }) => expression === amount)?.example;
  return (
    <>
      <div className={style.pairs}>
        {kind.fields.map((field) => (
          <MeaningFieldSelect key={field.name} field={field} {...form} />
        ))}
        {(amount !== undefined || (hasItems && choices.items.amount)) && (
          <AmountUnitSelect example={example} {...form} />
        )}
      </div>
      {hasItems && <ItemFields {...form} />}
      <FieldTestRow of="where" {...form} />
      {amountFields.length > 0 && <FieldTestRow of="test" {...form} />}
    </>
  );
}

interface MeaningDialogProps {
  title: string;
  type: SignalType;
  /** The meanings that the type can still be given. */
  kinds: readonly MeaningKind[];
  /** The meaning to change. Without it, the dialog adds one. */
  saved?: SignalMeaning;
  save: (meaning: MeaningExpressions) => Promise<unknown>;
  close: () => void;
}

export default function MeaningDialog({ title, type, kinds, saved, save, close }: MeaningDialogProps) {
  const findKind = (name: string | undefined) => kinds.find((one) => one.name === name);
  const startWith = (name: string | undefined) => {
    const kind = findKind(name);
    if (!kind) return undefined;
    return saved?.meaning === kind.name ? toChoices(kind, saved) : guessChoices(kind, type);
  };
  const [choices, setChoices] = useState(() => startWith(saved?.meaning ?? guessMeaning(type.type)));
  const kind = findKind(choices?.meaning);

  return (
    <ConfirmDialog
      wide
      title={`What does “${title}” mean?`}
      verb="Save meaning"
      needs={kind && choices ? missingChoices(kind, choices) : ["a meaning"]}
      close={close}
      act={async () => kind && choices && save(toExpressions(kind, choices))}
      done="Meaning saved"
    >
      <RequiredSelect
        label="Meaning"
        hint="Revenue follows it, also for past orders. Existing journeys and goals keep their rules."
        value={choices?.meaning}
        options={kinds.map((one) => ({ value: one.name, label: one.title }))}
        set={(name) => setChoices(startWith(name))}
      />
      {kind && choices && (
        <MeaningFields
          key={kind.name}
          kind={kind}
          type={type}
          choices={choices}
          change={(next: Partial<MeaningChoices>) => setChoices({ ...choices, ...next })}
        />
      )}
    </ConfirmDialog>
  );
}
