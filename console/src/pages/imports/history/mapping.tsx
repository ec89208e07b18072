// The form that says which columns of a file hold the customer, the activity and the time.
import { Checkbox, ChoiceGroup, MutedText, SelectField, TextField } from "../../../components";
import type { EventLogMapping, EventLogPreview } from "../../../api/signals/event-logs";
import style from "../imports.module.css";
import { TimeFields } from "./time-fields";

export type TableShape = "events" | "stages";

const tableShapes = [
  ["events", "One row per event"],
  ["stages", "A date column per stage"],
] as const;

interface Props {
  preview: EventLogPreview;
  mapping: EventLogMapping;
  shape: TableShape;
  setShape: (shape: TableShape) => void;
  change: (changed: Partial<EventLogMapping>) => void;
}

type ColumnKey = "customer" | "activity" | "time" | "timeOfDay" | "id" | GatherKey;
type GatherKey = "gather" | "orderTotal" | "itemTotal" | "itemPrice" | "itemQuantity";

export function MappingForm({ preview, mapping, shape, setShape, change }: Props) {
  const { columns, format } = preview;
  const stages = columns.filter(({ stage }) => stage !== "");
  const numbers = columns.filter(({ name, isNumber }) => isNumber || mapping.textColumns.includes(name));
  const hasOwnFields = format === "cloudevents";
  const isText = format !== "xes" && format !== "ocel";

  const column = (key: ColumnKey, label: string, none?: string) => (
    <SelectField
      label={label}
      hint={columns.find(({ name }) => name === mapping[key])?.samples.join(" · ")}
      value={mapping[key]}
      onChange={({ target }) => change({ [key]: target.value })}
    >
      <option value="" disabled={none === undefined}>
        {none ?? "Choose a column"}
      </option>
      {columns.map(({ name }) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </SelectField>
  );
  const toggle = (toggled: string, isOn: boolean) => {
    const isChosen = (stage: string) => (stage === toggled ? isOn : mapping.stageColumns.includes(stage));
    change({ stageColumns: stages.map(({ stage }) => stage).filter(isChosen) });
  };

  return (
    <div className={style.stack}>
      {stages.length > 1 && (
        <div>
          <ChoiceGroup label="Layout of the file" value={shape} options={tableShapes} choose={setShape} />
        </div>
      )}
      <div className={style.fields}>
        {format === "ocel" && (
          <TextField
            label="Object type"
            hint="Objects of this type are the customers."
            value={mapping.objectType}
            onChange={({ target }) => change({ objectType: target.value })}
          />
        )}
        {columns.length > 0 && column("customer", "Customer")}
        {columns.length > 0 && shape === "events" && !hasOwnFields && (
          <>
            {column("activity", "Activity", "The same for every row")}
            {mapping.activity === "" && (
              <TextField
                label="Activity name"
                hint="What each row records, such as Order placed."
                maxLength={100}
                value={mapping.constantActivity}
                onChange={({ target }) => change({ constantActivity: target.value })}
              />
            )}
            {column("time", "Time")}
            {isText && column("timeOfDay", "Time of day", "In the time column")}
          </>
        )}
      </div>
      {format === "table" && shape === "events" && (
        <fieldset className={style.stages}>
          <legend>Orders with a row for each item</legend>
          <div className={style.fields}>
            {column("gather", "Gather rows by", "Each row is its own event")}
            {mapping.gather !== "" && (
              <>
                {column("orderTotal", "Whole order’s total", "Automatic")}
                {column("itemTotal", "Each row’s amount", "Automatic")}
                {column("itemPrice", "Unit price", "Automatic")}
                {column("itemQuantity", "Quantity", "Automatic")}
              </>
            )}
          </div>
          {mapping.gather !== "" && (
            <MutedText>
              Each order becomes one event with a total and its items. Rows that you imported earlier without gathering
              would count again.
            </MutedText>
          )}
        </fieldset>
      )}
      {shape === "stages" && (
        <fieldset className={style.stages}>
          <legend>Stages</legend>
          {stages.map(({ name, stage, samples }) => (
            <Checkbox
              key={name}
              label={name}
              hint={samples[0]}
              checked={mapping.stageColumns.includes(stage)}
              onChange={({ target }) => toggle(stage, target.checked)}
            />
          ))}
        </fieldset>
      )}
      {numbers.length > 0 && (
        <fieldset className={style.stages}>
          <legend>Read as numbers</legend>
          {numbers.map(({ name, samples }) => (
            <Checkbox
              key={name}
              label={name}
              hint={samples.join(" · ")}
              checked={!mapping.textColumns.includes(name)}
              onChange={({ target }) => {
                const others = mapping.textColumns.filter((other) => other !== name);
                change({ textColumns: target.checked ? others : [...others, name] });
              }}
            />
          ))}
        </fieldset>
      )}
      {columns.length > 0 && (
        <div className={style.fields}>
          <TextField
            label="Identifier name"
            hint="Use the name that your other signals use, such as email."
            value={mapping.identifier}
            onChange={({ target }) => change({ identifier: target.value })}
          />
          <TimeFields mapping={mapping} hasDateOrder={isText} change={change} />
          <TextField
            label="Missing values"
            hint="Separated by commas, such as NULL,(not set)."
            value={mapping.missing.join(",")}
            onChange={({ target }) => change({ missing: target.value === "" ? [] : target.value.split(",") })}
          />
          {!hasOwnFields &&
            column(
              "id",
              shape === "stages" ? "Row ID" : "Event ID",
              mapping.gather === "" ? "Derive from the content" : "The order’s number",
            )}
        </div>
      )}
    </div>
  );
}
