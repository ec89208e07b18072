import type { ComponentProps } from "react";
import { SelectField } from "./field";

/** Chooses a workspace's time zone. The current value is offered even if this browser knows it by another name. */
export function TimeZoneField(props: Omit<ComponentProps<typeof SelectField>, "label"> & { value: string }) {
  const zones = new Set(["UTC", ...Intl.supportedValuesOf("timeZone"), props.value]);
  return (
    <SelectField label="Time zone" hint="Used for broadcasts, reports, new audiences and daily quotas." {...props}>
      {[...zones].map((zone) => (
        <option key={zone}>{zone}</option>
      ))}
    </SelectField>
  );
}
