// The template editor.
import { type FormEvent, useState } from "react";
import { go, Link, type Placed } from "../../address";
import {
  announce,
  Button,
  buttonClass,
  Decision,
  Icon,
  Page,
  Panel,
  Quiet,
  Shown,
  TextArea,
  TextField,
  Time,
  TroubleBox,
  useWho,
} from "../../parts";
import { Failed, fieldErrors, refusal, type Trouble } from "../../words/trouble";
import { change, keyOf, queries, refreshAll, useRead } from "../../wire";
import { type Template, Templates } from "../../wire/templates";
import { type Draft, partsOf, textOf, useDraft } from "./draft";
import { Preview } from "./preview";
import style from "./templates.module.css";
import { UseInJourney } from "./use-in-journey";

const starter = { subject: "", body: 'Dear {{ customer.name | default: "there" }},\n\n', revision: 0n };

function Delete({ workspace, name, close }: { workspace: string; name: string; close: () => void }) {
  const who = useWho({ why: false });
  return (
    <Decision
      title={`Delete ${name}`}
      verb="Delete template"
      danger
      needs={who.needs}
      close={close}
      act={async () => {
        await change(Templates.method.delete, { workspace, name, actor: who.actor() });
        void refreshAll();
        go({ page: "templates" });
      }}
      done={`Template ${name} deleted`}
    >
      <p>Journey emails that use this template will fail.</p>
      {who.fields}
    </Decision>
  );
}

/** Somebody else saved another text since this one was begun. */
function Newer({ theirs, take, replace }: { theirs: Template; take: () => void; replace: () => void }) {
  return (
    <div className={style.newer} role="alert">
      <p>
        <Icon name="warning" />
        <b>{theirs.actor || "Someone"} saved a newer version</b> <Time at={theirs.savedAt} />. Your changes are not
        saved.
      </p>
      <details>
        <summary>Show their version</summary>
        <pre>{theirs.text}</pre>
      </details>
      <div className={style.buttons}>
        <Button small onClick={take}>
          Use their version
        </Button>
        <Button small onClick={replace}>
          Keep mine
        </Button>
      </div>
    </div>
  );
}

interface EditorProps {
  workspace: string;
  name: string;
  saved: Template | undefined;
}

function Editor({ workspace, name, saved }: EditorProps) {
  const who = useWho({ why: false });
  const [draft, keep] = useDraft(workspace, name);
  const [busy, setBusy] = useState(false);
  const [trouble, setTrouble] = useState<Trouble>();
  const begun = { ...partsOf(saved?.text ?? ""), revision: saved?.revision ?? 0n };
  const shown = draft ?? (saved ? begun : starter);
  const changed = saved ? textOf(shown) !== textOf(begun) : true;
  const newer = draft && changed && saved && saved.revision > draft.revision ? saved : undefined;
  const { errors, rest } = fieldErrors(trouble, { body: "text" });
  const edit = (part: Partial<Draft>) => {
    setTrouble(undefined);
    const next = { ...shown, ...part };
    const same = saved !== undefined && next.subject === begun.subject && next.body === begun.body;
    keep(same ? undefined : next);
  };
  const save = async (event: FormEvent) => {
    event.preventDefault();
    if (busy) return;
    setBusy(true);
    setTrouble(undefined);
    const request = { workspace, name, text: textOf(shown), expectedRevision: shown.revision, actor: who.actor() };
    try {
      const answer = await change(Templates.method.put, request);
      const templates = answer.template ? [answer.template] : [];
      queries.setQueryData(keyOf(Templates.method.list, { workspace, name }), { templates });
      if (answer.saved) {
        keep(undefined);
        announce(`Template ${name} saved`);
      } else if (!answer.template) {
        // saving it again makes it again
        keep({ ...shown, revision: 0n });
        setTrouble(refusal("Someone deleted this template", "Nothing was saved. Save again to restore it."));
      }
    } catch (error) {
      if (!(error instanceof Failed)) throw error;
      setTrouble(error.trouble);
    } finally {
      setBusy(false);
    }
  };
  return (
    <div className={style.two}>
      <Panel title="Content" beside={changed && <Quiet>Unsaved changes</Quiet>}>
        <form className={style.form} onSubmit={(event) => void save(event)}>
          {newer && (
            <Newer
              theirs={newer}
              take={() => keep(undefined)}
              replace={() => keep({ ...shown, revision: newer.revision })}
            />
          )}
          <TextField
            label="Subject"
            required
            spellCheck
            value={shown.subject}
            onChange={({ target }) => edit({ subject: target.value })}
          />
          <TextArea
            label="Message"
            rows={16}
            spellCheck
            value={shown.body}
            error={errors.body}
            onChange={({ target }) => edit({ body: target.value })}
            hint={
              <>
                Markdown: <code>**bold**</code>, <code>[text](https://…)</code>, <code>- item</code>. Values:{" "}
                <code>{'{{ customer.name | default: "there" }}'}</code>, <code>{"{{ vars.code }}"}</code>. Opt-out link:{" "}
                <code>[Unsubscribe](unsubscribe:)</code>.
              </>
            }
          />
          {who.fields}
          {rest && <TroubleBox trouble={rest} />}
          <div className={style.buttons}>
            <Button
              type="submit"
              look="primary"
              disabled={busy || !changed || newer !== undefined || shown.subject.trim() === "" || who.needs.length > 0}
            >
              {trouble?.unknown ? "Try again" : "Save template"}
            </Button>
            {draft && changed && saved && !newer && <Button onClick={() => keep(undefined)}>Discard changes</Button>}
          </div>
        </form>
      </Panel>
      <Preview workspace={workspace} text={textOf({ ...shown, subject: shown.subject.trim() || "(no subject)" })} />
    </div>
  );
}

export default function TemplatePage({ place }: { place: Extract<Placed, { page: "template" }> }) {
  const { workspace, name } = place;
  const read = useRead(Templates.method.list, { workspace, name });
  const saved = read.data?.templates[0];
  const [using, setUsing] = useState(false);
  const [deleting, setDeleting] = useState(false);
  return (
    <Page
      title={name}
      named={name}
      beside={
        saved ? (
          <>
            saved <Time at={saved.savedAt} /> by {saved.actor}
          </>
        ) : (
          read.data && "new template"
        )
      }
      actions={
        <>
          <Link to={{ page: "templates" }} className={buttonClass()}>
            All templates
          </Link>
          {saved && <Button onClick={() => setDeleting(true)}>Delete…</Button>}
          {saved && <Button onClick={() => setUsing(true)}>Use in a journey…</Button>}
        </>
      }
    >
      <Shown read={read} lines={8}>
        {() => <Editor key={`${workspace}/${name}`} workspace={workspace} name={name} saved={saved} />}
      </Shown>
      {using && <UseInJourney workspace={workspace} name={name} close={() => setUsing(false)} />}
      {deleting && <Delete workspace={workspace} name={name} close={() => setDeleting(false)} />}
    </Page>
  );
}
