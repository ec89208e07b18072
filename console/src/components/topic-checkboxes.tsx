import { Checkbox } from "./field";
import style from "./field.module.css";

interface TopicCheckboxesProps {
  label: string;
  /** The ID and title of each topic. */
  topics: readonly (readonly [string, string])[];
  chosen: readonly string[];
  set: (chosen: string[]) => void;
}

/** A chosen topic that has been deleted is shown too, so that it can be unticked. */
export function TopicCheckboxes({ label, topics, chosen, set }: TopicCheckboxesProps) {
  const titles = new Map(topics);
  const offered = [...new Set([...titles.keys(), ...chosen])];
  if (offered.length === 0) return null;
  return (
    <div className={style.field} role="group" aria-label={label}>
      <span className={style.label}>{label}</span>
      {offered.map((topic) => (
        <Checkbox
          key={topic}
          label={titles.get(topic) || topic}
          checked={chosen.includes(topic)}
          onChange={({ target }) =>
            set(target.checked ? [...chosen, topic] : chosen.filter((other) => other !== topic))
          }
        />
      ))}
    </div>
  );
}
