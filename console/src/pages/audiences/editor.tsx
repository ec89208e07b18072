// The editor of an audience, as a form or as YAML, with a live preview beside it.
import { lazy, Suspense, useId, useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import { call, callWrite, refreshAll, useApiQuery } from "../../api";
import { audienceTitle, useAudiences } from "../../api/audiences/audience-list";
import { type Audience, Audiences } from "../../api/audiences/audiences";
import { zoneForNewJourney } from "../../api/workspaces/workspaces";
import {
  Button,
  buttonClass,
  ChoiceGroup,
  ConfirmDialog,
  Notice,
  Page,
  Panel,
  ReadResult,
  useActorFields,
  useDeveloperMode,
  LoadingSkeleton,
} from "../../components";
import { LeaveGuard } from "../../components/unsaved-changes";
import { isMap, parsePlainValue, textOf } from "../../document";
import { blankRow, printCondition } from "../../document/condition-edit";
import { isUnfinished } from "../../document/measure";
import { OperationError, clientSideError } from "../../format/api-error";
import { useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import style from "./audiences.module.css";
import { AudienceForm } from "./form";
import { describeMembershipChange, previewErrors, AudiencePreview, usePreview } from "./preview";

const Editor = lazy(async () => ({ default: (await import("../../components/editor")).Editor }));

const editorViews = [
  ["form", "Form"],
  ["yaml", "YAML"],
] as const;

const noProblems = [] as const;

const blankAudience = (zone: string | undefined) =>
  `audience: audience\ntitle: ""\nwhen: "${printCondition(blankRow)}"\n${zone ? `time_zone: ${zone}\n` : ""}`;

interface InitialState {
  workspace: string;
  /** Undefined for a new audience. */
  saved: Audience | undefined;
  text: string;
}

interface SaveDialogProps extends InitialState {
  title: string;
  /** What saving does to the members, if that is known. */
  effect: string | undefined;
  close: () => void;
}

function SaveDialog({ workspace, saved, text, title, effect, close }: SaveDialogProps) {
  const who = useActorFields({ why: false });
  const submit = async () => {
    const request = { workspace, text, actor: who.actor(), expectedRevision: saved?.revision ?? 0n };
    const response = await callWrite(Audiences.method.put, request);
    if (!response.audience)
      throw new OperationError(clientSideError("The definition has errors", previewErrors(response).join(" ")));
    navigate({ page: "audience", name: response.audience.name }, true);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Save ${title}`}
      verb="Save audience"
      needs={who.needs}
      close={close}
      act={submit}
      done={`${title} saved`}
    >
      {effect && (
        <p>
          <b>{effect}</b>
        </p>
      )}
      <p>Saving doesn’t start any journeys, even for customers who join or leave because of it.</p>
      {!!saved?.journeys.length && <p>The journeys that use this audience follow the new definition immediately.</p>}
      {who.fields}
    </ConfirmDialog>
  );
}

function AudienceWorkbench({ workspace, saved, text: initial }: InitialState) {
  const [text, setText] = useState(initial);
  const [view, setView] = useState<"form" | "yaml">("form");
  const [isSaving, setSaving] = useState(false);
  const others = useAudiences(workspace).data?.audiences ?? [];
  const parsed = parsePlainValue(text);
  const values = isMap(parsed) ? parsed : undefined;
  const when = textOf(values?.["when"]);
  const isBlank = values !== undefined && (when.trim() === "" || isUnfinished(when));
  // The server takes the audience's ID from the YAML, so changing it there would save a different audience.
  const isRenamed = saved !== undefined && values !== undefined && textOf(values["audience"]) !== saved.name;
  const preview = usePreview(workspace, isBlank || isRenamed ? undefined : text);
  const { current } = preview;
  const title = audienceTitle({ name: textOf(values?.["audience"]), title: textOf(values?.["title"]).trim() });
  const isUnnamed = !saved && values?.["audience"] === "audience" && textOf(values["title"]).trim() === "";
  const isValid = !isBlank && !isRenamed && !isUnnamed && (!current || previewErrors(current).length === 0);
  const offersYaml = useDeveloperMode() || !values || view === "yaml";
  const heading = saved ? `Edit ${audienceTitle(saved)}` : "New audience";
  const broadcastTitle = useBroadcastTitles(workspace);
  return (
    <Page
      title={heading}
      named={heading}
      beside={isUnnamed && !isBlank && "Enter a name to save it"}
      actions={
        <>
          {offersYaml && <ChoiceGroup label="Editor" value={view} options={editorViews} choose={setView} />}
          <Link to={saved ? { page: "audience", name: saved.name } : { page: "audiences" }} className={buttonClass()}>
            Cancel
          </Link>
          <Button look="primary" disabled={!isValid || text === initial} onClick={() => setSaving(true)}>
            Save…
          </Button>
        </>
      }
    >
      {saved?.broadcast && (
        <Notice tone="warn">
          You can’t save changes until the broadcast{" "}
          <Link to={{ page: "broadcasts", name: saved.broadcast }}>{broadcastTitle(saved.broadcast)}</Link> has ended.
        </Notice>
      )}
      {isRenamed && (
        <Notice tone="bad">The ID of a saved audience cannot change. Set “audience” back to {saved.name}.</Notice>
      )}
      <div className={style.columns}>
        <div className={style.stack}>
          {view === "yaml" ? (
            <Panel flush>
              <div className={style.yaml}>
                <Suspense fallback={<LoadingSkeleton />}>
                  <Editor
                    ref={null}
                    initial={text}
                    label="Audience as YAML"
                    remarks={noProblems}
                    onText={(state) => setText(state.text)}
                    onCursor={() => undefined}
                    complete={() => Promise.resolve(undefined)}
                  />
                </Suspense>
              </div>
            </Panel>
          ) : values ? (
            <AudienceForm
              workspace={workspace}
              values={values}
              takenIds={saved ? undefined : others.map(({ name }) => name)}
              edit={setText}
            />
          ) : (
            <Notice tone="warn">The form cannot show this text, because it has errors. Edit it as YAML.</Notice>
          )}
        </div>
        <AudiencePreview preview={preview} isSaved={saved !== undefined} />
      </div>
      <LeaveGuard isUnsaved={() => text !== initial} />
      {isSaving && (
        <SaveDialog
          workspace={workspace}
          saved={saved}
          text={text}
          title={title}
          effect={saved && current && describeMembershipChange(current)}
          close={() => setSaving(false)}
        />
      )}
    </Page>
  );
}

async function loadAudience(workspace: string, name: string | undefined, signal: AbortSignal): Promise<InitialState> {
  if (name === undefined)
    return { workspace, saved: undefined, text: blankAudience(await zoneForNewJourney(workspace)) };
  const { audience } = await call(Audiences.method.get, { workspace, name }, signal);
  return { workspace, saved: audience, text: audience?.text ?? "" };
}

/** Keeps the revision that editing started from, even if the query is repeated. */
function LoadedEditor({ start }: { start: InitialState }) {
  const [first] = useState(start);
  return <AudienceWorkbench {...first} />;
}

export default function AudienceEditorPage({ place }: { place: Extract<WorkspaceRoute, { page: "audience-editor" }> }) {
  const { workspace, name } = place;
  // Each visit reads afresh, since editing a cached revision would end in a conflict.
  const read = useApiQuery(
    ["audience to edit", workspace, name, useId()],
    (signal) => loadAudience(workspace, name, signal),
    {
      every: false,
    },
  );
  if (read.data) return <LoadedEditor key={`${workspace}/${name}`} start={read.data} />;
  const title = name === undefined ? "New audience" : "Edit audience";
  return (
    <Page title={title} named={title}>
      <ReadResult read={read} lines={8}>
        {() => null}
      </ReadResult>
    </Page>
  );
}
