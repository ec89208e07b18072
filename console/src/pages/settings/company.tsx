// The workspace's settings, and its deletion.
import { useState } from "react";
import { defaultWorkspace } from "../../routing";
import { callWrite, refreshAll } from "../../api";
import { hasUtmSites, useSession } from "../../api/access/session";
import { workspaceDisplayName, useWorkspace, type Workspace, Workspaces } from "../../api/workspaces/workspaces";
import {
  Button,
  Checkbox,
  ConfirmDialog,
  ErrorBox,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  TextArea,
  TextField,
  useWrite,
} from "../../components";
import { LeaveGuard } from "../../components/unsaved-changes";
import { RecordingCheckbox } from "../../components/recording-check";
import { bindInput } from "../../components/submit";
import { TimeZoneField } from "../../components/time-zone-field";
import { fieldErrors } from "../../format/api-error";
import { currentUserName } from "../../format/me";
import type { SectionProps } from "./sections";
import style from "./settings.module.css";

const toFormValues = (workspace: Workspace) => ({
  title: workspace.title,
  timeZone: workspace.timeZone,
  locale: workspace.locale,
  origins: workspace.allowedOrigins.join("\n"),
  hosts: workspace.attachmentHosts.join("\n"),
  addsUtmTags: workspace.utmSites.length > 0,
  utmSites: workspace.utmSites.join("\n") || (URL.parse(workspace.company?.website ?? "")?.hostname ?? ""),
  auditReads: workspace.auditReads,
  recordEverything: workspace.recordEverything,
});
type FormValues = ReturnType<typeof toFormValues>;

const splitList = (text: string) => text.split(/[\s,]+/).filter(Boolean);

function WorkspaceForm({ workspace }: { workspace: Workspace }) {
  const mayWrite = useSession().can("workspace.write", workspace.name);
  // Only edited fields are sent, so that saving does not undo a colleague's changes to the others.
  const [edits, setEdits] = useState<Partial<FormValues>>({});
  const values = { ...toFormValues(workspace), ...edits };
  const field = (key: Exclude<keyof FormValues, "addsUtmTags" | "auditReads" | "recordEverything">) => ({
    ...bindInput(values[key], (value) => setEdits({ ...edits, [key]: value })),
    disabled: !mayWrite,
  });
  const { submit, busy, done, error } = useWrite(async () => {
    const { origins, hosts, addsUtmTags, utmSites, ...others } = edits;
    const sites = values.addsUtmTags ? splitList(values.utmSites) : [];
    const settings = {
      ...others,
      allowedOrigins: origins === undefined ? undefined : { origins: splitList(origins) },
      attachmentHosts: hosts === undefined ? undefined : { entries: splitList(hosts) },
      utmSites: (addsUtmTags ?? utmSites) === undefined ? undefined : { entries: sites },
    };
    await callWrite(Workspaces.method.update, { workspace: workspace.name, settings, actor: currentUserName() });
    await refreshAll();
    setEdits({});
  });
  const { errors, rest } = fieldErrors(error, {
    title: "settings.title",
    locale: "settings.locale",
    origins: "settings.allowed_origins",
    hosts: "settings.attachment_hosts",
    utmSites: "settings.utm_sites",
  });
  return (
    <form className={style.content} onSubmit={submit}>
      <Panel title="Workspace">
        <div className={style.form}>
          <TextField
            label="Title"
            hint={`Shown in the workspace menu. ID: ${workspace.name}.`}
            error={errors.title}
            {...field("title")}
          />
          <TimeZoneField {...field("timeZone")} />
          <TextField
            label="Locale"
            hint="The default language of messages, such as en-GB."
            error={errors.locale}
            {...field("locale")}
          />
          <TextArea
            label="Allowed origins"
            hint="Websites whose pages may send events, one per line, such as https://shop.example."
            code
            rows={3}
            error={errors.origins}
            {...field("origins")}
          />
          <TextArea
            label="Attachment hosts"
            hint="Where emails may fetch their attachments from, one per line, such as files.example.org. Include any host that a link redirects to."
            code
            rows={3}
            error={errors.hosts}
            {...field("hosts")}
          />
          <RecordingCheckbox
            checked={values.recordEverything}
            disabled={!mayWrite}
            set={(recordEverything) => setEdits({ ...edits, recordEverything })}
          />
          <Checkbox
            label="Record who views customers in the audit trail"
            checked={values.auditReads}
            disabled={!mayWrite}
            onChange={({ target }) => setEdits({ ...edits, auditReads: target.checked })}
          />
        </div>
      </Panel>
      {hasUtmSites() && (
        <Panel title="Web analytics">
          <div className={style.form}>
            <Checkbox
              label="Add UTM tags to links in marketing emails"
              hint="Your website’s analytics then credit visits to each journey and broadcast."
              checked={values.addsUtmTags}
              disabled={!mayWrite}
              onChange={({ target }) => setEdits({ ...edits, addsUtmTags: target.checked })}
            />
            {values.addsUtmTags && (
              <TextArea
                label="Your websites"
                hint="One per line, such as shop.example. Links to other sites, and links that come from signals, stay as they are."
                code
                required
                rows={2}
                error={errors.utmSites}
                {...field("utmSites")}
              />
            )}
          </div>
        </Panel>
      )}
      {rest && <ErrorBox error={rest} />}
      {done && Object.keys(edits).length === 0 && <Notice tone="good">Changes saved.</Notice>}
      {mayWrite && (
        <div>
          <Button type="submit" look="primary" disabled={busy || Object.keys(edits).length === 0}>
            Save changes
          </Button>
        </div>
      )}
      <LeaveGuard isUnsaved={() => Object.keys(edits).length > 0} />
    </form>
  );
}

function DeleteDialog({ workspace, close }: { workspace: Workspace; close: () => void }) {
  const [typed, setTyped] = useState("");
  const remove = async () => {
    await callWrite(Workspaces.method.delete, { workspace: workspace.name, actor: currentUserName() });
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Delete ${workspaceDisplayName(workspace)}?`}
      verb="Delete workspace"
      done="Workspace deleted"
      danger
      ready={typed === workspace.name}
      close={close}
      act={remove}
    >
      <p>
        Its journeys stop and new signals are refused immediately. You can restore it for 30 days. After that, all of
        its customers are permanently erased. Its name can never be used again.
      </p>
      <TextField label={`Type ${workspace.name} to confirm`} code data-first {...bindInput(typed, setTyped)} />
    </ConfirmDialog>
  );
}

function WorkspaceDeletion({ workspace }: { workspace: Workspace }) {
  const [asking, setAsking] = useState(false);
  return (
    <Panel title="Delete workspace">
      <div className={style.form}>
        <MutedText>Closes the workspace now, and erases its customers after 30 days.</MutedText>
        <Button look="danger" onClick={() => setAsking(true)}>
          Delete workspace…
        </Button>
      </div>
      {asking && <DeleteDialog workspace={workspace} close={() => setAsking(false)} />}
    </Panel>
  );
}

export default function WorkspaceSection({ workspace: name }: SectionProps) {
  const mayDelete = useSession().can("workspace.delete", name) && name !== defaultWorkspace;
  return (
    <ReadResult read={useWorkspace(name)}>
      {({ workspace }) =>
        workspace && (
          <>
            <WorkspaceForm workspace={workspace} />
            {mayDelete && <WorkspaceDeletion workspace={workspace} />}
          </>
        )
      }
    </ReadResult>
  );
}
