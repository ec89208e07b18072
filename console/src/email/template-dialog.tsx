// Edits a template in the whole window, on top of another page such as the builder.
import { type KeyboardEvent, useState } from "react";
import { createPortal } from "react-dom";
import { useRead } from "../api";
import { Templates } from "../api/messaging/templates";
import { Announcer, Dialog, MutedText } from "../components";
import type { FieldGroup } from "../components/field-picker";
import { LeaveGuard, UnsavedChangesDialog } from "../components/unsaved-changes";
import { fillWithSamples } from "../document/samples";
import { formatList } from "../format/numbers";
import { loadDraft, parseTemplate, storeDraft } from "./draft";
import style from "./email.module.css";
import { languageName, templateTitle, variantsOf } from "./language";
import type { PlainMessage } from "./plain-message";
import { SendingJourneyContext } from "./sending-journey";
import { type DraftEmailTarget, TemplateForm } from "./template-form";
import { JourneyFieldsContext } from "./use-fields";
import { useOtherSenders, useSenders } from "./use-senders";

export interface TemplateDialogProps {
  workspace: string;
  /** A template that does not exist starts as a new email. */
  name: string;
  /** Nothing refers to `name` yet, so saving names the template after its subject. */
  isUnnamed?: boolean;
  plainMessage?: PlainMessage;
  /** The fields of the journey that sends it. */
  fields?: readonly FieldGroup[];
  /** The text of the draft journey that sends it, given the template's text. */
  journey?: (templateText: string) => string;
  /** Without it, saving changes the template itself. */
  inDraft?: DraftEmailTarget;
  /** Called once the template itself has been saved. */
  onSaved: (name: string, text: string) => void;
  close: () => void;
}

/** An email's author must know whom saving affects, and when. */
function SaveImpactNotice({ workspace, name, inDraft }: Pick<TemplateDialogProps, "workspace" | "name" | "inDraft">) {
  const saved = useRead(Templates.method.list, { workspace, name, usage: true }).data?.templates[0];
  const all = useRead(Templates.method.list, { workspace }, { every: 30_000 }).data?.templates ?? [];
  const senders = useSenders(workspace, saved).map(({ title }) => title);
  const others = useOtherSenders(workspace, saved, inDraft?.journey ?? "");
  const languages = variantsOf(name, all).map(({ language }) => languageName(language));
  return (
    <MutedText>
      {inDraft && `Your changes take effect when you publish the draft${others ? `, also in ${others}` : ""}. `}
      {inDraft && senders.length > 0 && "To correct emails that are already waiting, edit it under Templates. "}
      {!inDraft && senders.length > 0 && `Saving takes effect at once in ${formatList(senders)}, without publishing. `}
      {languages.length > 0 && `Change the ${formatList(languages)} text under Templates.`}
    </MutedText>
  );
}

/** In a journey, an email is known by its subject. Its template's name is generated. */
function EmailTitle({ workspace, name, inDraft }: Pick<TemplateDialogProps, "workspace" | "name" | "inDraft">) {
  const read = useRead(Templates.method.list, { workspace, name, usage: true });
  const saved = read.data?.templates[0];
  const subject = inDraft?.text === undefined ? saved?.subject : parseTemplate(inDraft.text).subject;
  if (subject === undefined) return read.data ? "New email" : "Email";
  return fillWithSamples(subject) || templateTitle(name);
}

export default function TemplateDialog({
  workspace,
  name,
  isUnnamed,
  plainMessage,
  fields,
  journey,
  inDraft,
  onSaved,
  close,
}: TemplateDialogProps) {
  const [bar, setBar] = useState<HTMLElement | null>(null);
  const [isDiscarding, setDiscarding] = useState(false);
  const finish = (savedName: string, text: string) => {
    if (!inDraft) onSaved(savedName, text);
    close();
  };
  const isUnsaved = () => loadDraft(workspace, name) !== undefined;
  const forget = () => storeDraft(workspace, name, undefined);
  const askToClose = () => (isUnsaved() ? setDiscarding(true) : close());
  const discard = () => {
    forget();
    close();
  };

  // React passes a portal's events on to the page that contains it.
  const onKeyDown = (event: KeyboardEvent) => {
    event.stopPropagation();
    // Left to the browser, a repeated Escape would close the editor without asking.
    const isInEditor = event.target instanceof Element && event.target.closest("dialog")?.contains(bar) === true;
    if (event.key !== "Escape" || event.defaultPrevented || event.nativeEvent.isComposing || !isInEditor) return;
    event.preventDefault();
    askToClose();
  };

  const actions = (
    <div className={style.dialogActions}>
      <SaveImpactNotice workspace={workspace} name={name} inDraft={inDraft} />
      <div ref={setBar} className={style.buttons} />
    </div>
  );
  return createPortal(
    <div role="presentation" onKeyDown={onKeyDown} onSubmit={(event) => event.stopPropagation()}>
      <Dialog
        fullWindow
        title={<EmailTitle workspace={workspace} name={name} inDraft={inDraft} />}
        actions={actions}
        close={askToClose}
      >
        <div className={style.sheet}>
          <JourneyFieldsContext value={fields}>
            <SendingJourneyContext value={journey}>
              <TemplateForm
                workspace={workspace}
                name={name}
                isUnnamed={isUnnamed}
                bar={bar}
                plainMessage={plainMessage}
                inDraft={inDraft}
                saveLabel="Save email"
                onSaved={finish}
              />
            </SendingJourneyContext>
          </JourneyFieldsContext>
        </div>
        {/* The dialog hides the page's toasts. */}
        <Announcer />
      </Dialog>
      {isDiscarding && (
        <UnsavedChangesDialog title="Close without saving?" stay={() => setDiscarding(false)} discard={discard} />
      )}
      <LeaveGuard isUnsaved={isUnsaved} forget={forget} />
    </div>,
    document.body,
  );
}
