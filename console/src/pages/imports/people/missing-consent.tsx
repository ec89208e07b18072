// Says that a list has no consent column and what follows from that, and lets the user choose one.
import { Button, Notice, SelectField } from "../../../components";
import { formatNumber } from "../../../format/numbers";
import { type AudienceColumn, ColumnRole } from "../../../api/audiences/audiences";
import style from "../imports.module.css";

const describeAbsence = (columns: readonly { role?: ColumnRole }[]) =>
  `${columns.some(({ role }) => role === ColumnRole.TOPIC) ? "Apart from topics, no" : "No"} consent column was found`;

const directions = [
  ["opt-in", "Says who agreed"],
  ["opt-out", "Says who refused"],
] as const;

interface PickerProps {
  columns: readonly AudienceColumn[];
  /** The headings of the columns that are already read as consent. */
  known: readonly string[];
  isMissing: boolean;
  /** Takes an answer in the form of `--consent`. */
  choose: (answer: string) => void;
}

/** Chooses a column whose heading was not recognised. */
export function ConsentColumnPicker({ columns, known, isMissing, choose }: PickerProps) {
  const options = columns.filter(
    ({ heading, role }) => !known.includes(heading) && role !== ColumnRole.KEY && role !== ColumnRole.IDENTIFIER,
  );
  return (
    <>
      {isMissing && (
        <Notice tone="warn">
          {describeAbsence(columns)}. If a column says who agreed to your emails or who refused them, choose it here.
        </Notice>
      )}
      {options.length > 0 && (
        <div className={style.fields}>
          <SelectField
            label={isMissing ? "Consent column" : "Another consent column"}
            value=""
            onChange={({ target }) => choose(target.value)}
          >
            <option value="">None</option>
            {directions.map(([meaning, label]) => (
              <optgroup key={meaning} label={label}>
                {options.map(({ heading, samples }, index) => (
                  // oxlint-disable-next-line react/no-array-index-key -- a file can repeat a heading
                  <option key={index} value={`${heading}=${meaning}`}>
                    {heading} ({samples.join(", ") || "empty"})
                  </option>
                ))}
              </optgroup>
            ))}
          </SelectField>
        </div>
      )}
    </>
  );
}

interface Reach {
  /** The people in the accepted rows. */
  people: bigint;
  /** Those of them who can get broadcasts. */
  reached: bigint;
  /** Whether any cannot because broadcasts need consent. */
  needsConsent: boolean;
}

function describeReach({ people, reached, needsConsent }: Reach) {
  let who = `${formatNumber(reached)} of the ${formatNumber(people)} people`;
  if (reached === 0n) who = "nobody in the file";
  else if (reached === people) who = reached === 1n ? "the person in the file" : `all ${formatNumber(people)} people`;

  return needsConsent ? `and broadcasts need consent, so ${who} can get them` : `so ${who} can be emailed`;
}

interface NoticeProps {
  columns: readonly { role?: ColumnRole }[];
  reach: Reach;
  /** Returns to the form, if the import has not started. */
  back?: () => void;
}

export const MissingConsentNotice = ({ columns, reach, back }: NoticeProps) => (
  <Notice tone="warn">
    <div className={style.buttons}>
      <span>
        {describeAbsence(columns)}, {describeReach(reach)}.
      </span>
      {back && <Button onClick={back}>Choose a consent column</Button>}
    </div>
  </Notice>
);
