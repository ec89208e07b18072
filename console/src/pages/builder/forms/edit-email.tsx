// Opens an email action's template, or a new one, on top of the builder.
import { useState } from "react";
import { Button, Icon, MutedText } from "../../../components";
import { type Path, isMap, textOf, valueAt } from "../../../document";
import { allActionPaths } from "../../../document/actions";
import { firstUnusedId, slugify } from "../../../document/ids";
import { TemplateDialog } from "../../../email";
import { draftSending } from "../../../email/sending-journey";
import { useRoute } from "../../../routing";
import { useForm } from "./context";
import { withoutFooter } from "./email-fields";

interface EditEmailButtonProps {
  path: Path;
  choose: (template: string) => void;
  /** Offered as the alternative while the email is empty. */
  writePlainText?: () => void;
}

export function EditEmailButton({ path, choose, writePlainText }: EditEmailButtonProps) {
  const { workspace } = useRoute();
  const { journey, known, value } = useForm();
  const [openName, setOpenName] = useState<string>();
  const textAtKey = (key: string) => textOf(valueAt(value, [...path, key]));
  const template = textAtKey("template");
  // A computed name stands for several templates.
  if (template.includes("{")) return null;

  const takenNames = known.templates.map(({ name }) => name);
  const freeName = firstUnusedId(slugify(`${journey.name} email`, "email"), takenNames);
  const senders = allActionPaths(value).filter((path) => valueAt(value, [...path, "email", "template"]) === template);
  const variables = valueAt(value, ["variables"]);
  return (
    <>
      <Button
        needs="journeys.publish"
        look={writePlainText && "primary"}
        data-leads={writePlainText && true}
        onClick={() => setOpenName(template || freeName)}
      >
        <Icon name="edit" />
        {template ? "Edit email…" : "Design an email…"}
      </Button>
      {writePlainText && (
        <Button small look="quiet" onClick={writePlainText}>
          Write plain text instead
        </Button>
      )}
      {senders.length > 1 && (
        <MutedText>{senders.length} steps send this email, so editing it changes them all.</MutedText>
      )}
      {openName && (
        <TemplateDialog
          workspace={workspace}
          name={openName}
          plainMessage={{ subject: textAtKey("subject"), text: withoutFooter(textAtKey("text")) }}
          variables={isMap(variables) ? Object.keys(variables) : []}
          journey={() => JSON.stringify(draftSending(value, path, openName))}
          onSaved={(name) => name !== template && choose(name)}
          close={() => setOpenName(undefined)}
        />
      )}
    </>
  );
}
