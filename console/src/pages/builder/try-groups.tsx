// Chooses a test customer's group in each split.
import { type Journey, titleOf } from "../../document";
import { SelectField } from "../../components";
import type { Trial } from "./trial";
import style from "./try.module.css";

interface Props {
  journey: Journey;
  trial: Trial;
  choose: (split: string, group: string | undefined) => void;
}

export function TryGroups({ journey, trial, choose }: Props) {
  const splits = journey.stages.flatMap(({ split, ways }) => (split ? [{ split, ways }] : []));
  if (splits.length === 0) return null;
  return (
    <div className={style.groups}>
      {splits.map(({ split, ways }) => (
        <SelectField
          key={split}
          label={`Group in ${titleOf(split)}`}
          value={trial.groups?.[split] ?? ""}
          onChange={({ target }) => choose(split, target.value || undefined)}
        >
          <option value="">Assigned automatically</option>
          {ways.map(({ number, group, label }) => (
            <option key={number} value={group}>
              {label}
            </option>
          ))}
        </SelectField>
      ))}
    </div>
  );
}
