// Edits a template on top of another page, such as the builder.
import { useState } from "react";
import { createPortal } from "react-dom";
import { useRead } from "../api";
import { Templates } from "../api/messaging/templates";
import { Announcer, ConfirmDialog, Dialog, MutedText } from "../components";
import type { FieldGroup } from "../components/field-picker";
import { formatList } from "../format/numbers";
import { journeyTitle } from "../format/states";
import { loadDraft, storeDraft } from "./draft";
import style from "./email.module.css";
import { languageName, templateTitle, variantsOf } from "./language";
import type { PlainMessage } from "./plain-message";
import { SendingJourneyContext } from "./sending-journey";
import { TemplateForm } from "./template-form";
import { JourneyFieldsContext } from "./use-fields";
import { useSenders } from "./use-senders";

export interface TemplateDialogProps {
  workspace: string;
  /** A template that does not exist starts as a new email. */
  name: string;
  plainMessage?: PlainMessage;
  /** The fields of the journey that sends it. */
  fields?: readonly FieldGroup[];
  /** The text of the draft journey that sends it, given the template's text. */
  journey?: (templateText: string) => string;
  onSaved: (name: string, text: string) => void;
  close: () => void;
}

/** A template is not part of a journey's draft, so its author must know whom saving affects. */
function SaveImpactNotice({ workspace, name }: { workspace: string; name: string }) {
  const saved = useRead(Templates.method.list, { workspace, name, usage: true }).data?.templates[0];
  const all = useRead(Templates.method.list, { workspace }, { every: 30_000 }).data?.templates ?? [];
  const senders = useSenders(workspace, saved).map(({ journey, title }) => journeyTitle({ name: journey, title }));
  const languages = variantsOf(name, all).map(({ language }) => languageName(language));
  return (
    <MutedText>
      {senders.length > 0 && `Saving takes effect at once in ${formatList(senders)}, without publishing. `}
      {senders.length > 0 && "Customers who have already entered have no value for a signal’s field that you add. "}
      {languages.length > 0 && `Change the ${formatList(languages)} text under Templates.`}
    </MutedText>
  );
}

export default function TemplateDialog({
  workspace,
  name,
  plainMessage,
  fields,
  journey,
  onSaved,
  close,
}: TemplateDialogProps) {
  const [bar, setBar] = useState<HTMLElement | null>(null);
  const [isDiscarding, setDiscarding] = useState(false);
  const finish = (text: string) => {
    onSaved(name, text);
    close();
  };
  const discard = async () => {
    storeDraft(workspace, name, undefined);
    close();
  };

  return createPortal(
    // React passes a portal's events on to the page that contains it.
    <div
      role="presentation"
      onKeyDown={(event) => event.stopPropagation()}
      onSubmit={(event) => event.stopPropagation()}
    >
      <Dialog
        fullWindow
        title={templateTitle(name)}
        close={() => (loadDraft(workspace, name) ? setDiscarding(true) : close())}
      >
        <div className={style.sheet}>
          <JourneyFieldsContext value={fields}>
            <SendingJourneyContext value={journey}>
              <TemplateForm
                workspace={workspace}
                name={name}
                bar={bar}
                plainMessage={plainMessage}
                saveLabel="Save email"
                onSaved={finish}
              />
            </SendingJourneyContext>
          </JourneyFieldsContext>
        </div>
        <div className={style.toasts}>
          <Announcer />
        </div>
        <div className={style.foot}>
          <SaveImpactNotice workspace={workspace} name={name} />
          <div ref={setBar} className={style.buttons} />
        </div>
      </Dialog>
      {isDiscarding && (
        <ConfirmDialog
          danger
          title="Close without saving?"
          verb="Discard changes"
          done="Changes discarded"
          act={discard}
          close={() => setDiscarding(false)}
        >
          <p>Your changes to this email have not been saved.</p>
        </ConfirmDialog>
      )}
    </div>,
    document.body,
  );
}
