// The fields that fit a wait to the customer's week: its weekdays and its time zone.
import { type Path, textOf, toStringList, humaniseId } from "../../../document";
import { Checkbox } from "../../../components";
import { useValue } from "./context";
import { ProblemMessages, ZoneField, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { useAvailableFields, useSignalFields } from "./use-fields";

const weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

interface WeekdaysFieldProps {
  path: Path;
  /** The weekdays define business days. */
  business?: boolean;
  /** The wait consists only of weekdays, so at least one is needed. */
  required?: boolean;
}

export function WeekdaysField({ path, business, required }: WeekdaysFieldProps) {
  const [value, setValue] = useValue(path);
  const chosen = value === undefined && business ? weekdays.slice(0, 5) : toStringList(value);
  const isOptional = !business && !required;
  const toggle = (day: string, checked: boolean) => {
    const days = weekdays.filter((other) => (other === day ? checked : chosen.includes(other)));
    setValue(days.length === 0 && isOptional ? undefined : days);
  };
  return (
    <fieldset className={style.group} data-path={path.join(".")}>
      <legend className={style.label}>{business ? "Business days" : required ? "Days" : "Only on these days"}</legend>
      <div className={style.days}>
        {weekdays.map((day) => (
          <Checkbox
            key={day}
            label={humaniseId(day)}
            checked={chosen.includes(day)}
            onChange={({ target }) => toggle(day, target.checked)}
          />
        ))}
      </div>
      <ProblemMessages problems={useProblemsAt(path, true)} />
      {isOptional && (
        <p className={style.hint}>
          {chosen.length === 0 ? "Leave all unticked to allow any day." : "The wait continues until one of these days."}
        </p>
      )}
    </fieldset>
  );
}

/** The attribute that quiet hours and date formats read too. */
const CUSTOMER_ZONE_FIELD = "customer.time_zone";

export function WaitZoneField({ path }: { path: Path }) {
  const [value, setValue] = useValue(path);
  const ofSignals = useSignalFields(path).flatMap((group) => group.fields.map(({ expression }) => expression));
  const fields = [...useAvailableFields(path), ...ofSignals].filter(
    (field) => /zone/i.test(field) && !field.startsWith("signal."),
  );
  const isCustomers = textOf(value) === CUSTOMER_ZONE_FIELD;
  return (
    <>
      <ZoneField
        path={path}
        label="Time zone"
        placeholder="Same as journey"
        fields={fields}
        hint={isCustomers && "Customers without a time zone use the journey’s."}
      />
      <Checkbox
        label="Use the customer’s time zone"
        checked={isCustomers}
        onChange={({ target }) => setValue(target.checked ? CUSTOMER_ZONE_FIELD : undefined)}
      />
    </>
  );
}
