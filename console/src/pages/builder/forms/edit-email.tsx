// Opens an email action's template, or a new one, on top of the builder.
import { useState } from "react";
import { Button, Icon, MutedText } from "../../../components";
import { isMap, valueAt } from "../../../document";
import { allActionPaths } from "../../../document/actions";
import { firstUnusedId, slugify } from "../../../document/ids";
import { TemplateDialog } from "../../../email";
import { useRoute } from "../../../routing";
import { useForm } from "./context";

export function EditEmailButton({ template, choose }: { template: string; choose: (name: string) => void }) {
  const { workspace } = useRoute();
  const { journey, known, value } = useForm();
  const [openName, setOpenName] = useState<string>();
  // A computed name stands for several templates.
  if (template.includes("{")) return null;

  const takenNames = known.templates.map(({ name }) => name);
  const freeName = firstUnusedId(slugify(`${journey.name} email`, "email"), takenNames);
  const senders = allActionPaths(value).filter((path) => valueAt(value, [...path, "email", "template"]) === template);
  const variables = valueAt(value, ["variables"]);
  return (
    <>
      <Button needs="journeys.publish" onClick={() => setOpenName(template || freeName)}>
        <Icon name="edit" />
        {template ? "Edit email…" : "Design an email…"}
      </Button>
      {senders.length > 1 && (
        <MutedText>{senders.length} steps send this email, so editing it changes them all.</MutedText>
      )}
      {openName && (
        <TemplateDialog
          workspace={workspace}
          name={openName}
          variables={isMap(variables) ? Object.keys(variables) : []}
          onSaved={(name) => name !== template && choose(name)}
          close={() => setOpenName(undefined)}
        />
      )}
    </>
  );
}
