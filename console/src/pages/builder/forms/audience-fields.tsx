// The builder's fields for audiences and date entries. `on-demand.ts` loads them, together with the condition rows.
import { type ReactNode, useState } from "react";
import { Link, useRoute } from "../../../routing";
import { Customers, useRead } from "../../../api";
import { useAudienceOptions, useAudiences } from "../../../api/audiences/audience-list";
import { Button } from "../../../components";
import { Combobox } from "../../../components/combobox";
import { fieldChoices, groupFields } from "../../../components/field-picker";
import { type Path, type Value, textOf, toStringList } from "../../../document";
import { suggestDailyLimit } from "../../../document/ceilings";
import { formatNumber } from "../../../format/numbers";
import { setOrRemove, combineEdits } from "../edits";
import { useForm, useValue } from "./context";
import {
  ChipsField,
  CountField,
  Field,
  DropdownField,
  TextValueField,
  ZoneField,
  checkId,
  useProblemsAt,
} from "./fields";
import style from "./forms.module.css";
import { Select, controlClass } from "./input";
import { OffsetField } from "./offset";

export { AssigneeField } from "./assignee";
export { JourneyConditionRows } from "./condition-rows";

interface AudienceFieldProps {
  /** The path of `joins` or `leaves`. */
  path: Path;
  label?: string;
  buttons?: ReactNode;
  /** Overrides the default handler, which writes the choice to `path`. */
  choose?: (audience: string) => void;
}

export function AudienceField({ path, label = "Audience", buttons, choose }: AudienceFieldProps) {
  const [value, setValue] = useValue(path);
  const options = useAudienceOptions(useRoute().workspace);
  const names = toStringList(value);
  const hint = <Link to={{ page: "audiences" }}>Manage audiences</Link>;
  if (names.length > 1) {
    const suggestions = options.map(([name]) => name);
    return (
      <ChipsField one keep path={path} label="Any of these audiences" suggestions={suggestions} validate={checkId} />
    );
  }
  return (
    <Field path={path} label={label} hint={hint}>
      {(control) => (
        <>
          <Select {...control} value={names[0] ?? ""} options={options} choose={choose ?? setValue} />
          {buttons}
        </>
      )}
    </Field>
  );
}

/** Adds joining or leaving an audience to the steps of `all` or `sequence`. */
export function AddAudienceStep({ add }: { add: (step: Value) => void }) {
  const audiences = useAudienceOptions(useRoute().workspace);
  if (audiences.length === 0) return null;
  const options = audiences.flatMap(([name, title]) => [
    [`joins ${name}`, `Joins ${title}`] as const,
    [`leaves ${name}`, `Leaves ${title}`] as const,
  ]);
  return (
    <Select
      data-secondary
      aria-label="Add an audience"
      value=""
      options={[["", "Add an audience…"], ...options]}
      choose={(choice) => {
        const [key = "", name = ""] = choice.split(" ");
        add({ [key]: name });
      }}
    />
  );
}

/**
 * Returns a setter for an entry trigger's keys. It also updates `per_day` to the proposed limit, unless the user has
 * entered their own.
 */
function useSetKeyAndDailyLimit(entry: Path, proposed: number | undefined) {
  const { act } = useForm();
  const path = [...entry, "per_day"];
  const [limit] = useValue(path);
  return (key: Path, value: Value | undefined, next: number) =>
    act(
      combineEdits(
        setOrRemove(key, value),
        ...(limit === undefined || limit === proposed ? [setOrRemove(path, next)] : []),
      ),
    );
}

function DailyLimitField({ entry, proposed }: { entry: Path; proposed: number | undefined }) {
  const path = [...entry, "per_day"];
  const [limit, setLimit] = useValue(path);
  const [isOpen, setOpen] = useState(false);
  const hasProblems = useProblemsAt(path, true).length > 0;
  if (hasProblems && !isOpen) setOpen(true);
  // The limit is set together with the audience or the date, so there is nothing to ask before that.
  if (!isOpen) {
    return (
      typeof limit === "number" && (
        <p className={style.hint} data-path={path.join(".")}>
          At most {formatNumber(limit)} customers enter per day.{" "}
          <Button small look="quiet" onClick={() => setOpen(true)}>
            Change the limit
          </Button>
        </p>
      )
    );
  }
  return (
    <CountField
      path={path}
      label="Maximum entries per day"
      hint={
        <>
          Keeps a faulty import from messaging everyone. Customers over the limit are refused, and you get an alert.{" "}
          {proposed !== undefined && limit !== proposed && (
            <Button small look="quiet" onClick={() => setLimit(proposed)}>
              Use the suggested {formatNumber(proposed)}
            </Button>
          )}
        </>
      }
    />
  );
}

export function AudienceEntry({ path }: { path: Path }) {
  const entry = path.slice(0, -1);
  const audiences = useAudiences(useRoute().workspace).data?.audiences ?? [];
  const proposalFor = (names: readonly string[]) => {
    const sizes = audiences.filter(({ name }) => names.includes(name)).map(({ members }) => Number(members));
    return suggestDailyLimit(
      "audience",
      sizes.reduce((sum, size) => sum + size, 0),
    );
  };
  const names = toStringList(useValue(path)[0]);
  const proposed = names.length > 0 ? proposalFor(names) : undefined;
  const set = useSetKeyAndDailyLimit(entry, proposed);
  return (
    <>
      <AudienceField path={path} choose={(name) => set(path, name, proposalFor([name]))} />
      {path.at(-1) === "joins" && (
        <p className={style.hint}>
          Customers enter as they join. When you publish, you can include the current members.
        </p>
      )}
      <DailyLimitField entry={entry} proposed={proposed} />
    </>
  );
}

/** The number of customers, estimated from as many as the server counts in a second. Zero until it is known. */
function useCustomerCount(): number {
  const { workspace } = useRoute();
  const { data } = useRead(Customers.method.list, { workspace, countOnly: true }, { every: false });
  if (!data) return 0;
  return Number(data.count) / (data.nextPageToken === "" || data.progress === 0 ? 1 : data.progress);
}

export function DateEntry({ path }: { path: Path }) {
  const keyPath = (name: string) => [...path, name];
  const { known } = useForm();
  const attributes = groupFields(known.fields, known.values).slice(0, 1);
  const date = textOf(useValue(keyPath("date"))[0]);
  const every = textOf(useValue(keyPath("every"))[0]);
  const customers = useCustomerCount();
  const proposalFor = (period: string) => suggestDailyLimit(period === "year" ? "year" : "month", customers);
  const proposed = proposalFor(every);
  const set = useSetKeyAndDailyLimit(path, proposed);
  return (
    <>
      <Field
        path={keyPath("date")}
        label="Date attribute"
        hint="Only future dates count. Customers without a date never enter."
      >
        {(control) => (
          <Combobox
            {...control}
            className={controlClass}
            placeholder="Such as birthday"
            value={date}
            choices={fieldChoices(attributes)}
            toValue={(text) => (/^\w+$/.test(text) ? `customer.${text}` : text)}
            choose={(field) => set(keyPath("date"), field, proposed)}
          />
        )}
      </Field>
      <DropdownField
        path={keyPath("every")}
        label="Repeat"
        options={[
          ["year", "Every year"],
          ["month", "Every month"],
          ["", "Once for each date"],
        ]}
        choose={(next) => set(keyPath("every"), next || undefined, proposalFor(next))}
      />
      <OffsetField path={keyPath("offset")} />
      <div className={style.pair}>
        <TextValueField path={keyPath("at")} label="Time of day" type="time" />
        <ZoneField
          path={keyPath("zone")}
          label="Date’s time zone"
          placeholder="Same as journey"
          fields={["customer.time_zone"]}
        />
      </div>
      <DailyLimitField entry={path} proposed={date === "" ? undefined : proposed} />
    </>
  );
}
