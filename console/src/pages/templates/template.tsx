// The editor of a template or layout.
import { useId, useState } from "react";
import { createPortal } from "react-dom";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import {
  announce,
  Button,
  ConfirmDialog,
  Dialog,
  Icon,
  Menu,
  Notice,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Time,
  ErrorBox,
  useActorFields,
  useWrite,
} from "../../components";
import { toSentence, humaniseId } from "../../format/states";
import { OperationError, fieldErrors, localRefusal } from "../../format/api-error";
import { callWrite, queryKeyOf, queryClient, refreshAll, useApiQuery, useRead } from "../../api";
import { Part, type Template, Templates } from "../../api/messaging/templates";
import { useCan } from "../../api/access/can";
import { TemplateUsage, useSenders } from "./card";
import {
  type TemplateParts,
  isLayout,
  loadDraft,
  parseTemplate,
  printTemplate,
  storeDraft,
  useDraft,
  withBodyLine,
} from "../../email/draft";
import { DuplicateDialog } from "./duplicate";
import { LayoutFields, TemplateFields } from "../../email/fields";
import { HistoryDialog } from "./history";
import { splitVariantName, templateTitle } from "../../email/language";
import { LanguageTabs } from "./language-tabs";
import { TemplatePreview } from "../../email/preview";
import { newTemplate, loadStarterContext, type StarterContext } from "../../email/starter";
import style from "./templates.module.css";
import { UseInJourneyDialog } from "./use-in-journey";

function DeleteDialog({ workspace, saved, close }: { workspace: string; saved: Template; close: () => void }) {
  const { name } = saved;
  const kind = saved.language ? "language" : saved.isLayout ? "layout" : "template";
  const who = useActorFields({ why: false });
  const senders = useSenders(workspace, saved);
  if (senders.length > 0) {
    return (
      <Dialog title={`${templateTitle(name)} is in use`} close={close}>
        <div className={style.dialog}>
          <p>
            This template can’t be deleted, because emails from <TemplateUsage senders={senders} /> would fail. Publish
            a version without it, and wait for the customers on earlier versions to finish, or migrate them. A broadcast
            must finish or be cancelled.
          </p>
        </div>
      </Dialog>
    );
  }
  return (
    <ConfirmDialog
      title={`Delete ${templateTitle(name)}`}
      verb={`Delete ${kind}`}
      danger
      needs={who.needs}
      close={close}
      act={async () => {
        // The server first searches every customer for emails that are waiting for this template.
        await callWrite(Templates.method.delete, { workspace, name, actor: who.actor() }, 60_000);
        void refreshAll();
        storeDraft(workspace, name, undefined);
        navigate(saved.language ? { page: "template", name: splitVariantName(name)[0] } : { page: "templates" });
      }}
      done={`Deleted ${kind} ${name}`}
    >
      <p>
        {saved.language
          ? "Its readers will get the closest remaining language, or the default."
          : saved.isLayout
            ? "A layout can only be deleted when no template uses it."
            : "No live journey names this template. One that computes its template’s name may still need it."}{" "}
        Its history is deleted too.
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

/** Somebody else saved a new version while this one was being edited. */
function NewerVersionNotice({ theirs, take, replace }: { theirs: Template; take: () => void; replace: () => void }) {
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

interface TemplateWorkbenchProps {
  workspace: string;
  name: string;
  saved: Template | undefined;
  starter: StarterContext;
  /** The place for the form's buttons, which stays in view. */
  bar: HTMLElement | null;
}

function TemplateWorkbench({ workspace, name, saved, starter, bar }: TemplateWorkbenchProps) {
  const form = useId();
  const who = useActorFields({ why: false });
  const [draft, keep] = useDraft(workspace, name);
  const begun = { ...parseTemplate(saved?.text ?? ""), revision: saved?.revision ?? 0n };
  const shown = draft ?? (saved ? begun : newTemplate(starter));
  const kind = isLayout(shown) ? "layout" : "template";
  const Fields = isLayout(shown) ? LayoutFields : TemplateFields;
  const changed = saved ? printTemplate(shown) !== printTemplate(begun) : true;
  const newer = draft && changed && saved && saved.revision > draft.revision ? saved : undefined;
  const edit = (part: Partial<TemplateParts>) => {
    save.reset();
    const next = { ...shown, ...part };
    const same = Object.entries(next).every(
      ([key, value]) => (value ?? "") === (begun[key as keyof TemplateParts] ?? ""),
    );
    keep(saved && same ? undefined : next);
  };
  const save = useWrite(async () => {
    const request = {
      workspace,
      name,
      text: printTemplate(shown),
      expectedRevision: shown.revision,
      actor: who.actor(),
    };
    const response = await callWrite(Templates.method.put, request);
    const templates = response.template ? [{ ...response.template, usedBy: saved?.usedBy ?? [] }] : [];
    queryClient.setQueryData(queryKeyOf(Templates.method.list, { workspace, name, usage: true }), { templates });
    if (response.saved) {
      keep(undefined);
      void refreshAll();
      const caveat = response.template?.journeyWarnings.length ? ", but a journey lacks a value that it uses" : "";
      announce(`${humaniseId(kind)} ${name} saved${caveat}`);
    } else if (!response.template) {
      // The template was deleted. Revision 0 makes the next save recreate it.
      keep({ ...shown, revision: 0n });
      throw new OperationError(
        localRefusal(`Someone deleted this ${kind}`, "Nothing was saved. Save again to restore it."),
      );
    }
  });
  const { busy, error } = save;
  const { errors, rest } = fieldErrors(error, { body: "text" });
  // A preview of the refused text says where the mistake is.
  const text = printTemplate(shown);
  const located = useRead(
    Templates.method.preview,
    { workspace, name, text },
    { when: errors.body !== undefined, every: false },
  );
  const mistake = located.data?.syntaxError;
  const objection =
    errors.body === undefined || !(located.data ?? located.error)
      ? undefined
      : {
          part: mistake?.part ?? Part.UNSPECIFIED,
          message: mistake ? toSentence(withBodyLine(mistake, text)) : errors.body,
        };
  const lacksSubject = shown.subject?.trim() === "";
  const lacksAddress = !saved && !shown.layout && !splitVariantName(name)[1] && !starter.company?.address;
  const maySave = useCan("journeys.publish");
  return (
    <div className={style.two}>
      <Panel title="Content">
        <form
          id={form}
          className={style.form}
          onSubmit={(event) => (maySave ? save.submit(event) : event.preventDefault())}
        >
          {newer && (
            <NewerVersionNotice
              theirs={newer}
              take={() => keep(undefined)}
              replace={() => keep({ ...shown, revision: newer.revision })}
            />
          )}
          {saved?.outdated && <Notice tone="warn">{toSentence(saved.warnings[0] ?? "")}</Notice>}
          {saved?.journeyWarnings.map((warning) => (
            <Notice key={warning} tone="warn">
              {toSentence(warning)}
            </Notice>
          ))}
          {maySave ? who.fields : <MutedText>You can try changes in the preview, but you can’t save them.</MutedText>}
          {rest && <ErrorBox error={rest} />}
          {lacksAddress && (
            <Notice tone="warn">
              Marketing email needs your postal address. Write it above the unsubscribe link, and save it under{" "}
              <Link to={{ page: "settings", part: "company" }}>Company</Link> for future templates.
            </Notice>
          )}
          <Fields
            workspace={workspace}
            variant={splitVariantName(name)[1]}
            parts={shown}
            edit={edit}
            error={objection}
          />
          {bar &&
            createPortal(
              <>
                {changed && <MutedText>{lacksSubject ? "Enter a subject to save" : "Unsaved changes"}</MutedText>}
                {draft && changed && saved && !newer && (
                  <Button onClick={() => keep(undefined)}>Discard changes</Button>
                )}
                {!saved && splitVariantName(name)[1] && (
                  <Button
                    onClick={() => {
                      keep(undefined);
                      navigate({ page: "template", name: splitVariantName(name)[0] });
                    }}
                  >
                    Discard language
                  </Button>
                )}
                <Button
                  needs="journeys.publish"
                  type="submit"
                  form={form}
                  look="primary"
                  disabled={busy || !changed || newer !== undefined || lacksSubject || who.needs.length > 0}
                >
                  {error?.unknown ? "Try again" : `Save ${kind}`}
                </Button>
              </>,
              bar,
            )}
        </form>
      </Panel>
      <TemplatePreview
        name={name}
        explained={errors.body !== undefined}
        workspace={workspace}
        text={printTemplate(lacksSubject ? { ...shown, subject: "(no subject)" } : shown)}
      />
    </div>
  );
}

export default function TemplatePage({ place }: { place: Extract<WorkspaceRoute, { page: "template" }> }) {
  const { workspace, name } = place;
  const read = useRead(Templates.method.list, { workspace, name, usage: true });
  const saved = read.data?.templates[0];
  const senders = useSenders(workspace, saved);
  const unsaved = saved ? undefined : loadDraft(workspace, name);
  const [base] = splitVariantName(name);
  const [browsing, setBrowsing] = useState(false);
  const [restores, setRestores] = useState(0);
  const restored = () => {
    storeDraft(workspace, name, undefined);
    setRestores(restores + 1);
  };
  const starter = useApiQuery(["template starter", workspace], (signal) => loadStarterContext(workspace, signal), {
    every: false,
  });
  const [bar, setBar] = useState<HTMLElement | null>(null);
  const [duplicating, setDuplicating] = useState(false);
  const [using, setUsing] = useState(false);
  const [deleting, setDeleting] = useState(false);
  return (
    <Page
      title={humaniseId(base)}
      named={templateTitle(name)}
      beside={
        saved ? (
          <>
            Saved <Time at={saved.savedAt} /> by {saved.actor}
            {senders.length > 0 && " · Used by "}
            <TemplateUsage senders={senders} />
          </>
        ) : (
          read.data && (unsaved && isLayout(unsaved) ? "new layout" : "new template")
        )
      }
      actions={
        <>
          {saved && (
            <Button needs="journeys.publish" onClick={() => setDuplicating(true)}>
              Duplicate…
            </Button>
          )}
          {saved && !saved.isLayout && (
            <Button needs="journeys.draft" onClick={() => setUsing(true)}>
              Use in a journey…
            </Button>
          )}
          {saved && (
            <Menu
              label="More actions"
              items={[
                { label: "History…", run: () => setBrowsing(true) },
                { label: "Delete…", danger: true, needs: "journeys.publish", run: () => setDeleting(true) },
              ]}
            />
          )}
        </>
      }
    >
      <div className={style.bar}>
        <LanguageTabs workspace={workspace} name={name} />
        <div ref={setBar} className={style.buttons} />
      </div>
      <ReadResult read={read} lines={8}>
        {() => (
          <ReadResult read={starter} lines={8}>
            {(found) => (
              <TemplateWorkbench
                key={`${workspace}/${name}/${restores}`}
                workspace={workspace}
                name={name}
                saved={saved}
                starter={found}
                bar={bar}
              />
            )}
          </ReadResult>
        )}
      </ReadResult>
      {duplicating && <DuplicateDialog workspace={workspace} name={base} close={() => setDuplicating(false)} />}
      {browsing && saved && (
        <HistoryDialog workspace={workspace} saved={saved} restored={restored} close={() => setBrowsing(false)} />
      )}
      {using && <UseInJourneyDialog workspace={workspace} name={base} close={() => setUsing(false)} />}
      {deleting && saved && <DeleteDialog workspace={workspace} saved={saved} close={() => setDeleting(false)} />}
    </Page>
  );
}
