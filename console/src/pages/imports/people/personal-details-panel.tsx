// Lets the user correct which columns are people's names and phone numbers.
import { MutedText, Panel, SelectField } from "../../../components";
import { type AudienceColumn, ColumnRole } from "../../../api/audiences/audiences";
import style from "../imports.module.css";
import { assignDetail, findDetailColumn, personalDetails } from "./personal-details";

interface Props {
  columns: AudienceColumn[];
  set: (columns: AudienceColumn[]) => void;
}

const canHoldDetail = ({ role }: AudienceColumn) => role === ColumnRole.ATTRIBUTE || role === ColumnRole.UNSPECIFIED;

export function PersonalDetailsPanel({ columns, set }: Props) {
  if (!columns.some(canHoldDetail)) return null;
  return (
    <Panel title="Name and phone" beside={<MutedText>Used in greetings, customer lists and data requests</MutedText>}>
      <div className={style.shortFields}>
        {personalDetails.map(([attribute, label]) => {
          const current = findDetailColumn(columns, attribute);
          const column = columns[current];
          return (
            <SelectField
              key={attribute}
              label={`${label} column`}
              value={current}
              disabled={column !== undefined && !canHoldDetail(column)}
              onChange={({ target }) => set(assignDetail(columns, attribute, Number(target.value)))}
            >
              <option value={-1}>None</option>
              {columns.map(
                (option, index) =>
                  (index === current || canHoldDetail(option)) && (
                    // oxlint-disable-next-line react/no-array-index-key -- a file can repeat a heading
                    <option key={index} value={index}>
                      {option.heading}
                    </option>
                  ),
              )}
            </SelectField>
          );
        })}
      </div>
    </Panel>
  );
}
