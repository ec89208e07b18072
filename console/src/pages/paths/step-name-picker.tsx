// Chooses the field of the events that names the steps, such as a page or a department.
import { Picker } from "../../components";
import { fieldName, useCatalogue } from "../../api/signals/catalogue";
import type { ViewProps } from "./view";

export default function StepNamePicker({ place, change }: Pick<ViewProps, "place" | "change">) {
  const fields = (useCatalogue(place.workspace).data?.types ?? []).flatMap(({ data }) => data);
  const plain = fields.filter(({ kind }) => kind !== "object" && kind !== "list").map(({ path }) => fieldName(path));
  if (plain.length === 0) return null;

  // Other names make other steps, so the selection and a goal under the previous names no longer apply.
  const choose = (by: string) =>
    change(
      {
        by: by || undefined,
        goal: place.by ? undefined : place.goal,
        flow: undefined,
        at: undefined,
        next: undefined,
        path: undefined,
      },
      false,
    );
  return (
    <Picker
      label="Name steps by"
      value={place.by ?? ""}
      placeholder={place.by}
      options={[
        { value: "", label: "Name steps by activity" },
        ...[...new Set(plain)]
          .toSorted()
          .map((field) => ({ value: `event.${field}`, label: `Name steps by ${field}` })),
      ]}
      choose={choose}
    />
  );
}
