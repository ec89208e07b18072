// Copies a version to another workspace as a draft, and lists what it lacks there.
import { useRef, useState } from "react";
import { navigate, type WorkspaceRoute } from "../../routing";
import { Button, Checkbox, ConfirmDialog, Dialog, Notice, SelectField } from "../../components";
import dialog from "../../components/dialog.module.css";
import { bindInput } from "../../components/submit";
import { currentUserName } from "../../format/me";
import { formatList, pluralise } from "../../format/numbers";
import { type CopyJourneyResponse, Journeys, callWrite, refreshAll, useRead } from "../../api";
import { useSession } from "../../api/access/session";
import { useAudienceTitles } from "../../api/audiences/audience-list";
import { templateTitle } from "../../email/language";
import { workspaceDisplayName, useWorkspaces, WorkspaceState } from "../../api/workspaces/workspaces";

interface Props {
  workspace: string;
  journey: string;
  version: number;
  title: string;
  close: () => void;
}

interface CopyResultProps {
  from: string;
  journey: string;
  to: string;
  result: CopyJourneyResponse;
}

function CopyResult({ from, journey, to, result }: CopyResultProps) {
  const audienceTitle = useAudienceTitles(from);
  const { missingTemplates: templates, missingEndpoints: endpoints, problems, draft } = result;
  const listTemplates = (names: readonly string[]) => formatList(names.map((name) => templateTitle(name)));
  const errors = problems.filter(({ warning }) => !warning).length;
  const builder: WorkspaceRoute = { page: "builder", workspace: to, [draft?.baseVersion ? "name" : "draft"]: journey };
  return (
    <>
      <div className={dialog.body}>
        <p>The draft is saved. Nobody enters it until you publish it.</p>
        {result.missingAudiences.length > 0 && (
          <p>
            Create these audiences before you publish:{" "}
            {formatList(result.missingAudiences.map((name) => audienceTitle(name)))}.
          </p>
        )}
        {result.copiedTemplates.length > 0 && <p>Copied templates: {listTemplates(result.copiedTemplates)}.</p>}
        {result.keptTemplates.length > 0 && (
          <Notice tone="warn">
            These templates differ in this workspace, and were not changed: {listTemplates(result.keptTemplates)}.
          </Notice>
        )}
        {templates.length > 0 && <Notice tone="warn">Missing templates: {listTemplates(templates)}.</Notice>}
        {endpoints.length > 0 && <Notice tone="warn">Missing endpoints: {formatList(endpoints)}.</Notice>}
        {templates.length + endpoints.length === 0 && (
          <Notice tone="good">No templates or endpoints are missing.</Notice>
        )}
        {errors > 0 && <p>The builder shows {pluralise(errors, "problem")} to fix before you can publish it.</p>}
      </div>
      <div className={dialog.buttons}>
        <Button look="primary" onClick={() => navigate(builder)}>
          Open draft
        </Button>
      </div>
    </>
  );
}

export default function CopyToWorkspaceDialog({ workspace, journey, version, title, close }: Props) {
  const { can } = useSession();
  const targets = (useWorkspaces().data?.workspaces ?? []).filter(
    ({ name, state }) => name !== workspace && state === WorkspaceState.ACTIVE && can("journeys.draft", name),
  );
  const [chosen, setChosen] = useState("");
  const target = targets.find(({ name }) => name === chosen) ?? targets[0];
  const to = target?.name ?? "";
  const existing = useRead(Journeys.method.getDraft, { workspace: to, journey }, { when: to !== "" }).data?.draft;
  const [replaceIn, setReplaceIn] = useState<string>();
  const replace = replaceIn === to;
  const [overwriteIn, setOverwriteIn] = useState<string>();
  const replaceTemplates = overwriteIn === to;
  const [result, setResult] = useState<CopyJourneyResponse>();
  // The form closes itself once the copy is saved, which must leave the result in view.
  const copied = useRef(false);
  const submit = async () => {
    const request = {
      workspace: to,
      fromWorkspace: workspace,
      journey,
      version,
      replace,
      replaceTemplates,
      actor: currentUserName(),
    };
    setResult(await callWrite(Journeys.method.copyJourney, request));
    copied.current = true;
    void refreshAll();
  };
  if (result && target) {
    return (
      <Dialog title={`Copied to ${workspaceDisplayName(target)}`} close={close}>
        <CopyResult from={workspace} journey={journey} to={to} result={result} />
      </Dialog>
    );
  }
  return (
    <ConfirmDialog
      title={`Copy ${title} to another workspace`}
      verb="Copy as draft"
      ready={target !== undefined && (replace || !existing)}
      close={() => copied.current || close()}
      act={submit}
      done={`${title} copied`}
    >
      {target ? (
        <SelectField label="Workspace" data-first {...bindInput(to, setChosen)}>
          {targets.map((one) => (
            <option key={one.name} value={one.name}>
              {workspaceDisplayName(one)}
              {one.sandbox && " (sandbox)"}
            </option>
          ))}
        </SelectField>
      ) : (
        <p>There is no other workspace in which you can edit drafts.</p>
      )}
      {existing && (
        <Checkbox
          label="Replace the draft that this workspace already has"
          checked={replace}
          onChange={({ target: box }) => setReplaceIn(box.checked ? to : undefined)}
        />
      )}
      {target && can("journeys.publish", to) && (
        <Checkbox
          label="Overwrite templates of the same name, even if live journeys send them"
          checked={replaceTemplates}
          onChange={({ target: box }) => setOverwriteIn(box.checked ? to : undefined)}
        />
      )}
      <p>
        Version {version} is copied with its tests and, if you can publish there, its templates. Endpoints and customers
        are not.
      </p>
    </ConfirmDialog>
  );
}
