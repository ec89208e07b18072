import { Checkbox } from "./field";
import style from "./field.module.css";

interface CheckboxGroupProps {
  label: string;
  /** The ID and title of each option. */
  options: readonly (readonly [string, string])[];
  chosen: readonly string[];
  set: (chosen: string[]) => void;
}

/** A chosen option that has been deleted is shown too, so that it can be unticked. */
export function CheckboxGroup({ label, options, chosen, set }: CheckboxGroupProps) {
  const titles = new Map(options);
  const offered = [...new Set([...titles.keys(), ...chosen])];
  if (offered.length === 0) return null;
  return (
    <div className={style.field} role="group" aria-label={label}>
      <span className={style.label}>{label}</span>
      {offered.map((id) => (
        <Checkbox
          key={id}
          label={titles.get(id) || id}
          checked={chosen.includes(id)}
          onChange={({ target }) => set(target.checked ? [...chosen, id] : chosen.filter((other) => other !== id))}
        />
      ))}
    </div>
  );
}
