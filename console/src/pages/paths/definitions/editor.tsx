// The editor of a path definition, as a form or as YAML, with a preview beside it.
import { useId, useMemo, useState } from "react";
import { Link, useCan, type WorkspaceRoute } from "../../../routing";
import { call, callWrite, refreshAll, useApiQuery } from "../../../api";
import { Paths } from "../../../api/generated/sojourn/v1/paths_pb";
import { usePathDefinitions } from "../../../api/analytics/paths";
import {
  Button,
  buttonClass,
  ChoiceGroup,
  ConfirmDialog,
  Notice,
  useDeveloperMode,
  Page,
  Panel,
  ReadResult,
  ErrorBox,
  useActorFields,
} from "../../../components";
import { Editor } from "../../../components/editor";
import { OperationError, clientSideError } from "../../../format/api-error";
import style from "./definitions.module.css";
import { DefinitionForm } from "./form";
import * as model from "./model";
import { DefinitionPreview } from "./preview";
import { type DraftAutosaver, type InitialDraft, useDraft } from "./use-draft";

const editorViews = [
  ["form", "Form"],
  ["yaml", "YAML"],
] as const;

const noProblems = [] as const;

interface PublishDialogProps {
  start: InitialDraft;
  title: string;
  text: string;
  draft: DraftAutosaver;
  close: () => void;
}

function PublishDialog({ start: { workspace, name }, title, text, draft, close }: PublishDialogProps) {
  const who = useActorFields({ why: "What changed", optional: true });
  const publish = async () => {
    // The server takes the name from the text, so a different one would replace another definition.
    if (model.definitionName(text) !== name) {
      const advice = `Correct any syntax errors in the YAML, and make sure that it says “paths: ${name}”.`;
      throw new OperationError(clientSideError(`The text does not define ${name}`, advice));
    }
    await callWrite(Paths.method.publishDefinition, { workspace, text, note: who.reason, actor: who.actor() });
    await draft.markPublished(text);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Publish ${title}`}
      verb="Publish"
      needs={who.needs}
      close={close}
      act={publish}
      done={`Published ${title}`}
    >
      <p>
        Reports will use this version for past paths too. Publishing also turns on recording of the definition’s
        signals.
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

function DraftConflict({ actor, draft }: { actor: string | undefined; draft: DraftAutosaver }) {
  return (
    <Notice tone="warn">
      <p>
        <b>{actor === undefined ? "Someone published or discarded" : `${actor || "Someone"} changed`} this draft.</b>{" "}
        Your changes are not saved.
      </p>
      <div className={style.chips}>
        <Button small onClick={() => draft.resolve("theirs")}>
          Use their version
        </Button>
        <Button small onClick={() => draft.resolve("mine")}>
          Keep mine
        </Button>
      </div>
    </Notice>
  );
}

function DefinitionWorkbench({ start }: { start: InitialDraft }) {
  const { workspace, name, maySave } = start;
  const [{ text, base, saved, conflict, error, generation }, draft] = useDraft(start);
  const live = usePathDefinitions(workspace).data?.definitions.find((one) => one.name === name);
  const definition = useMemo(() => model.parseDefinition(text), [text]);
  const isDeveloper = useDeveloperMode();
  const [view, setView] = useState<"form" | "yaml">(definition ? "form" : "yaml");
  const [dialog, setDialog] = useState<"publish" | "discard">();
  const close = () => setDialog(undefined);
  const isChanged = text !== base;
  const title = definition?.title || name;
  let status = isChanged ? "Draft saved" : "No changes";
  if (text !== saved) status = maySave && !conflict && !error ? "Saving…" : "Not saved";
  return (
    <Page
      title={title}
      named={title}
      beside={`${live ? `Version ${live.version} is live` : "Not published"} · ${status}`}
      actions={
        <>
          <Link to={{ page: "definitions" }} className={buttonClass()}>
            All definitions
          </Link>
          {live && (
            <Link to={{ page: "paths", of: name }} className={buttonClass()}>
              View paths
            </Link>
          )}
          {isChanged && !conflict && <Button onClick={() => setDialog("discard")}>Discard draft…</Button>}
          <Button
            needs="paths.publish"
            look="primary"
            disabled={!isChanged || conflict !== undefined}
            onClick={() => setDialog("publish")}
          >
            Publish…
          </Button>
        </>
      }
    >
      {!maySave && <Notice tone="warn">You can try changes in the preview, but you can’t save them.</Notice>}
      {conflict && <DraftConflict actor={conflict.theirs?.actor} draft={draft} />}
      {error && <ErrorBox error={error} again={() => void draft.save(true)} />}
      {(isDeveloper || view === "yaml" || !definition) && (
        <div>
          <ChoiceGroup label="Editor" value={view} options={editorViews} choose={setView} />
        </div>
      )}
      <div className={style.columns}>
        <div className={style.stack}>
          {view === "yaml" ? (
            <Panel flush>
              <div className={style.yaml}>
                <Editor
                  key={generation}
                  ref={null}
                  initial={text}
                  label="Definition as YAML"
                  remarks={noProblems}
                  onText={(current) => draft.edit(current.text)}
                  onCursor={() => undefined}
                  complete={() => Promise.resolve(undefined)}
                />
              </div>
            </Panel>
          ) : definition ? (
            <DefinitionForm
              workspace={workspace}
              definition={definition}
              edit={(edit) => draft.edit(model.applyEdit(draft.state.text, edit))}
            />
          ) : (
            <Notice tone="warn">
              The form cannot show this text, because it has errors or aliases. Edit it as YAML.
            </Notice>
          )}
        </div>
        <DefinitionPreview workspace={workspace} text={text} definition={definition} />
      </div>
      {dialog === "publish" && <PublishDialog start={start} title={title} text={text} draft={draft} close={close} />}
      {dialog === "discard" && (
        <ConfirmDialog
          title="Discard the draft"
          verb="Discard draft"
          danger
          close={close}
          act={() => draft.discard()}
          done="Discarded the draft"
        >
          <p>The draft is shared, so this also discards other people’s unpublished changes.</p>
        </ConfirmDialog>
      )}
    </Page>
  );
}

async function loadDefinition(workspace: string, name: string, signal: AbortSignal) {
  const [{ definitions }, { drafts }] = await Promise.all([
    call(Paths.method.listDefinitions, { workspace }, signal),
    call(Paths.method.listDefinitionDrafts, { workspace, name }, signal),
  ]);
  const isPublished = definitions.some((one) => one.name === name);
  const live = isPublished ? await call(Paths.method.getDefinition, { workspace, name }, signal) : undefined;
  return { live: live?.definition?.text, draft: drafts[0] };
}

export default function DefinitionPage({ place }: { place: Extract<WorkspaceRoute, { page: "definition" }> }) {
  const { workspace, name, title } = place;
  const maySave = useCan("paths.draft");
  // Each visit reads afresh, since editing a cached draft would end in a conflict.
  const read = useApiQuery(
    ["definition", workspace, name, useId()],
    (signal) => loadDefinition(workspace, name, signal),
    {
      every: false,
    },
  );
  if (!read.data) {
    return (
      <Page title={name} named={name}>
        <ReadResult read={read} lines={8}>
          {() => null}
        </ReadResult>
      </Page>
    );
  }
  const { live, draft } = read.data;
  const base = live ?? model.starterDefinition(name, title);
  return <DefinitionWorkbench key={`${workspace}/${name}`} start={{ workspace, name, base, draft, maySave }} />;
}
