// The fields that say how to read a file's times.
import { SelectField } from "../../../components";
import { TimeZoneField } from "../../../components/time-zone-field";
import type { EventLogMapping } from "../../../api/signals/event-logs";

interface Props {
  mapping: EventLogMapping;
  hasDateOrder: boolean;
  change: (changed: Partial<EventLogMapping>) => void;
}

export function TimeFields({ mapping, hasDateOrder, change }: Props) {
  return (
    <>
      <TimeZoneField
        hint="For times without an offset."
        value={mapping.timeZone}
        onChange={({ target }) => change({ timeZone: target.value })}
      />
      {hasDateOrder && (
        <SelectField
          label="Date order"
          hint="For dates such as 05/03/2026."
          value={mapping.dateOrder}
          onChange={({ target }) => change({ dateOrder: target.value })}
        >
          <option value="">Not set</option>
          <option value="day">Day first</option>
          <option value="month">Month first</option>
        </SelectField>
      )}
    </>
  );
}
