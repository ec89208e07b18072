// Limits the paths to an audience's members. Hidden while the workspace has no audiences.
import { useAudienceOptions } from "../../api/audience-list";
import { Picker } from "../../components";
import type { ViewProps } from "./view";

export default function Audience({ place: { workspace, audience = "" }, change }: Pick<ViewProps, "place" | "change">) {
  const options = useAudienceOptions(workspace).map(([value, label]) => ({ value, label }));
  if (options.length === 0 && audience === "") return null;
  return (
    <Picker
      label="Audience"
      value={audience}
      options={[{ value: "", label: "All customers" }, ...options]}
      choose={(next) => change({ audience: next || undefined }, false)}
    />
  );
}
