// The fields that a form asks for besides the email address.
import { Button, IconButton, TextField } from "../../../components";
import { bindInput } from "../../../components/submit";
import { firstUnusedId, isDerivedId, slugify } from "../../../document/ids";
import style from "./forms.module.css";
import { type FormField } from "./settings";

interface FieldRowsProps {
  rows: readonly FormField[];
  set: (rows: FormField[]) => void;
  /** The names that websites and emails rely on, which must not follow their labels. */
  fixedNames: readonly string[];
}

export function FieldRows({ rows, set, fixedNames }: FieldRowsProps) {
  const relabel = (row: FormField, label: string): FormField => {
    const follows = row.name === "" || (!fixedNames.includes(row.name) && isDerivedId(row.name, row.label, "field"));
    const taken = ["email", ...rows.filter((other) => other !== row).map(({ name }) => name)];
    return { label, name: follows ? label && firstUnusedId(slugify(label, "field"), taken) : row.name };
  };
  return (
    <div className={style.stack}>
      <h3 className={style.heading}>Fields besides the email address</h3>
      {rows.map((row, index) => (
        // Rows have no identity other than their position.
        // oxlint-disable-next-line react/no-array-index-key
        <div key={index} className={style.field} role="group" aria-label={`Field ${index + 1}`}>
          <TextField label="Label" {...bindInput(row.label, (label) => set(rows.with(index, relabel(row, label))))} />
          <TextField
            label="Stored as"
            required={row.label !== ""}
            {...bindInput(row.name, (name) => set(rows.with(index, { ...row, name: name.trim() })))}
          />
          <IconButton
            icon="close"
            label={`Remove ${row.label || "this field"}`}
            onClick={() => set(rows.toSpliced(index, 1))}
          />
        </div>
      ))}
      <div>
        <Button small onClick={() => set([...rows, { name: "", label: "" }])}>
          Add field
        </Button>
      </div>
    </div>
  );
}
