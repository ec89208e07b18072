// Overrides whether a message is still sent once the customer has moved on, which is its `only_in_stage`.
import type { Path } from "../../../document";
import { useValue } from "./context";
import { Field } from "./fields";
import { Select } from "./input";

/** `path` is that of the action's map. */
export function CancelOnLeavingField({ path }: { path: Path }) {
  const key = [...path, "only_in_stage"];
  const [onlyInStage, setOnlyInStage] = useValue(key);

  return (
    <Field path={key} label="If the customer moves on before it is sent">
      {(control) => (
        <Select
          {...control}
          value={typeof onlyInStage === "boolean" ? String(onlyInStage) : "automatic"}
          options={[
            ["automatic", "Cancel it if it is a reminder"],
            ["true", "Always cancel it"],
            ["false", "Send it anyway"],
          ]}
          choose={(answer) => setOnlyInStage(answer === "automatic" ? undefined : answer === "true")}
        />
      )}
    </Field>
  );
}
