// A tab for each language of a template or layout.
import { useId, useState } from "react";
import { navigate } from "../../routing";
import { Button, ChoiceGroup, Dialog, DialogForm, TextField } from "../../components";
import { useRead } from "../../api";
import { type Template, Templates } from "../../api/messaging/templates";
import { draftNames, loadDraft, parseTemplate, storeDraft } from "../../email/draft";
import { commonLanguages, languageName, splitVariantName, languageTagOf, translateFooter } from "../../email/language";
import style from "./templates.module.css";

interface AddLanguageDialogProps {
  workspace: string;
  original: Template;
  existing: readonly string[];
  close: () => void;
}

function AddLanguageDialog({ workspace, original, existing, close }: AddLanguageDialogProps) {
  const list = useId();
  const [typed, setTyped] = useState("");
  const tag = languageTagOf(typed);
  const add = (language: string) => {
    const name = `${original.name}.${language}`;
    if (!existing.includes(name)) {
      const parts = loadDraft(workspace, original.name) ?? parseTemplate(original.text);
      const body = translateFooter(parts.body, language);
      storeDraft(workspace, name, { ...parts, language: undefined, body, revision: 0n });
    }
    close();
    navigate({ page: "template", name });
  };
  return (
    <Dialog title="Add a language" close={close}>
      <DialogForm
        onSubmit={(event) => {
          event.preventDefault();
          if (tag) add(tag);
        }}
        buttons={
          <>
            <Button onClick={close}>Cancel</Button>
            <Button type="submit" look="primary" disabled={!tag}>
              Start translating
            </Button>
          </>
        }
      >
        <TextField
          label="Language"
          data-first
          list={list}
          value={typed}
          hint={
            tag ? `${languageName(tag)}: ${original.name}.${tag}` : "A name such as German, or a code such as pt-BR"
          }
          onChange={({ target }) => setTyped(target.value)}
        />
        <datalist id={list}>
          {commonLanguages
            .map(languageName)
            .toSorted()
            .map((name) => (
              <option key={name} value={name} />
            ))}
        </datalist>
        <p>You start with a copy of the default. Once you save it, customers with this language get it instead.</p>
      </DialogForm>
    </Dialog>
  );
}

export function LanguageTabs({ workspace, name }: { workspace: string; name: string }) {
  const [base] = splitVariantName(name);
  const [adding, setAdding] = useState(false);
  const saved = useRead(Templates.method.list, { workspace }, { every: 30_000 }).data?.templates.map((one) => one.name);
  const original = useRead(Templates.method.list, { workspace, name: base, usage: true }).data?.templates[0];
  const variants = [...new Set([...(saved ?? []), ...draftNames(workspace), name])]
    .filter((one) => one.startsWith(`${base}.`))
    .toSorted();
  const label = (one: string) =>
    languageName(splitVariantName(one)[1]) + (saved?.includes(one) === false ? " (not saved)" : "");
  return (
    <div className={style.languages}>
      <ChoiceGroup
        label="Languages"
        value={name}
        options={[[base, "Default"], ...variants.map((one) => [one, label(one)] as const)]}
        choose={(chosen) => navigate({ page: "template", name: chosen })}
      />
      <Button
        needs="journeys.publish"
        small
        look="quiet"
        disabled={!original || !saved}
        onClick={() => setAdding(true)}
      >
        Add language…
      </Button>
      {adding && original && (
        <AddLanguageDialog
          workspace={workspace}
          original={original}
          existing={variants}
          close={() => setAdding(false)}
        />
      )}
    </div>
  );
}
