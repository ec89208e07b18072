// The path definitions of a workspace, including those that are only drafts.
import { useState } from "react";
import { navigate, Link, useCan, type WorkspaceRoute } from "../../../routing";
import { recordsRoute } from "../../../routing/records";
import { callWrite, refreshAll, useRead } from "../../../api";
import {
  DefinitionChange,
  type DefinitionDraft,
  type PathDefinition,
  Paths,
} from "../../../api/generated/sojourn/v1/paths_pb";
import { usePathDefinitions, usePathReports } from "../../../api/analytics/paths";
import {
  CliEquivalent,
  Button,
  buttonClass,
  Checkbox,
  type Column,
  ConfirmDialog,
  Dialog,
  DialogForm,
  EmptyState,
  Page,
  Panel,
  MutedText,
  ReadResult,
  ScreenReaderText,
  Table,
  Tag,
  TextField,
  Time,
  useActorFields,
  useDeveloperMode,
} from "../../../components";
import { firstUnusedId, slugify } from "../../../document/ids";
import { OperationError, clientSideError } from "../../../format/api-error";
import { pluralise } from "../../../format/numbers";
import { describePathCount } from "../names";
import style from "./definitions.module.css";

interface DefinitionRow {
  name: string;
  live: PathDefinition | undefined;
  draft: DefinitionDraft | undefined;
}

interface RowDialogProps {
  workspace: string;
  row: DefinitionRow;
  close: () => void;
}

function DefinitionRecords({ workspace, name }: { workspace: string; name: string }) {
  const { data, error } = usePathReports({ workspace, of: name }, ["totals"], {}, { every: false });
  if (!data) return <MutedText>{error ? "Unavailable" : "Counting…"}</MutedText>;
  const { totals } = data.reports;
  return (
    <>
      <Link to={recordsRoute({ of: name })}>{describePathCount(totals)}</Link>
      {data.missingShards > 0 && <MutedText> (incomplete)</MutedText>}
    </>
  );
}

function LastChange({ live, draft }: DefinitionRow) {
  const isDraft = draft !== undefined && draft.savedAt > (live?.publishedAt ?? 0n);
  const actor = isDraft ? draft.actor : live?.actor;
  return (
    <>
      <Time at={isDraft ? draft.savedAt : (live?.publishedAt ?? 0n)} />
      {actor && ` by ${actor}`}
    </>
  );
}

function ToggleDialog({ workspace, row: { name, live }, close }: RowDialogProps) {
  const who = useActorFields({ why: false });
  const word = live?.active ? "off" : "on";
  const title = live?.title || name;
  const submit = async () => {
    const wanted = live?.active ? DefinitionChange.DEACTIVATE : DefinitionChange.ACTIVATE;
    await callWrite(Paths.method.changeDefinition, { workspace, name, change: wanted, actor: who.actor() });
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Turn ${word} ${title}`}
      verb={`Turn ${word}`}
      needs={who.needs}
      close={close}
      act={submit}
      done={`Turned ${word} ${title}`}
    >
      <p>
        {live?.active
          ? "Its signals will no longer be recorded, unless a journey or another definition uses them. Existing paths stay available."
          : "Its signals will be recorded from now on, even for customers who aren’t in a journey."}
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

function DeleteDialog({ workspace, row: { name, live, draft }, close }: RowDialogProps) {
  const who = useActorFields({ why: false });
  const submit = async () => {
    const request = { workspace, name, actor: who.actor() };
    try {
      if (draft) {
        const { saved } = await callWrite(Paths.method.putDefinitionDraft, {
          ...request,
          expectedRevision: draft.revision,
        });
        if (!saved)
          throw new OperationError(
            clientSideError(
              "Someone has just changed the draft",
              "Nothing was deleted. Close this dialog and check their changes.",
            ),
          );
      }
      if (live) await callWrite(Paths.method.changeDefinition, { ...request, change: DefinitionChange.DELETE });
    } finally {
      void refreshAll();
    }
  };
  return (
    <ConfirmDialog
      title={`Delete ${live?.title || name}`}
      verb={live ? "Delete definition" : "Delete draft"}
      danger
      needs={who.needs}
      close={close}
      act={submit}
      done={`Deleted ${live?.title || name}`}
    >
      <p>
        {live
          ? "This deletes all of its versions and its draft, and dashboard cards that use it will stop working. Recorded signals are kept."
          : "This draft was never published, so no report uses it."}
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

function NewDefinitionDialog({ rows, close }: { rows: readonly DefinitionRow[]; close: () => void }) {
  const isDeveloper = useDeveloperMode();
  const [typed, setTyped] = useState("");
  const title = typed.trim();
  // An ID keeps only Latin letters and digits, so different titles can suggest the same one.
  const slug = slugify(title, "paths");
  const hasOtherScript = /(?!\p{Script=Latin})\p{L}/u.test(title);
  const existing = rows.find(({ name, live }) => live?.title === title || (name === slug && !hasOtherScript));
  const exists = title !== "" && existing !== undefined;
  const name =
    title === ""
      ? ""
      : (existing?.name ??
        firstUnusedId(
          slug,
          rows.map((row) => row.name),
        ));
  return (
    <Dialog title="New path definition" close={close}>
      <DialogForm
        onSubmit={(event) => {
          event.preventDefault();
          navigate({ page: "definition", name, title: exists ? undefined : title });
        }}
        buttons={
          <>
            <Button onClick={close}>Cancel</Button>
            <Button type="submit" look="primary" disabled={name === ""}>
              {exists ? "Open definition" : "Create definition"}
            </Button>
          </>
        }
      >
        <TextField
          label="Title"
          data-first
          placeholder="e.g. Trial to subscription"
          value={typed}
          hint={exists ? `A definition with the ID ${name} already exists.` : name && isDeveloper && `ID: ${name}`}
          onChange={({ target }) => setTyped(target.value)}
        />
      </DialogForm>
    </Dialog>
  );
}

export default function DefinitionsPage({ place }: { place: Extract<WorkspaceRoute, { page: "definitions" }> }) {
  const canImport = useCan("paths.publish");
  const { workspace } = place;
  const read = usePathDefinitions(workspace);
  const definitions = read.data?.definitions ?? [];
  const drafts = useRead(Paths.method.listDefinitionDrafts, { workspace }).data?.drafts ?? [];
  const mayPublish = useCan("paths.publish");
  const [creating, setCreating] = useState(false);
  const [switching, setSwitching] = useState<DefinitionRow>();
  const [deleting, setDeleting] = useState<DefinitionRow>();
  const names = new Set([...definitions, ...drafts].map(({ name }) => name));
  const rows = [...names].toSorted().map((name) => ({
    name,
    live: definitions.find((one) => one.name === name),
    draft: drafts.find((one) => one.name === name),
  }));
  const columns: Column<DefinitionRow>[] = [
    {
      key: "name",
      title: "Definition",
      main: true,
      render: ({ name, live }) => <Link to={{ page: "definition", name }}>{live?.title || name}</Link>,
    },
    {
      key: "version",
      title: "Live version",
      render: ({ live, draft }) => (
        <>
          {live?.version} {draft && <Tag tone="quiet">{live ? "Unpublished changes" : "Draft"}</Tag>}
        </>
      ),
    },
    {
      key: "records",
      title: "Records",
      render: ({ name, live }) => live && <DefinitionRecords workspace={workspace} name={name} />,
    },
    { key: "changed", title: "Last change", render: (row) => <LastChange {...row} /> },
    {
      key: "active",
      title: "Recording",
      render: (row) =>
        row.live && (
          <Checkbox
            role="switch"
            aria-checked={row.live.active}
            label={
              <>
                <ScreenReaderText>Recording of {row.name}: </ScreenReaderText>
                {row.live.active ? "On" : "Off"}
              </>
            }
            checked={row.live.active}
            disabled={!mayPublish}
            onChange={() => setSwitching(row)}
          />
        ),
    },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (row) => (
        <span className={style.actions}>
          {row.live && (
            <Link to={{ page: "paths", of: row.name }} className={buttonClass({ small: true })}>
              View paths<ScreenReaderText> of {row.name}</ScreenReaderText>
            </Link>
          )}
          <Button small needs={row.live ? "paths.publish" : "paths.draft"} onClick={() => setDeleting(row)}>
            Delete…<ScreenReaderText> {row.name}</ScreenReaderText>
          </Button>
        </span>
      ),
    },
  ];
  return (
    <Page
      title="Path definitions"
      named="Path definitions"
      beside={rows.length > 0 && pluralise(rows.length, "definition")}
      actions={
        <>
          {canImport && (
            <Link to={{ page: "log-import" }} className={buttonClass()}>
              Import event log
            </Link>
          )}
          <Button needs="paths.draft" look="primary" onClick={() => setCreating(true)}>
            New definition…
          </Button>
        </>
      }
    >
      <Panel flush>
        <ReadResult read={read}>
          {() =>
            rows.length === 0 ? (
              <EmptyState title="No path definitions yet">
                A path definition chooses the signals to analyse, groups them into stages and sets a goal. It applies to
                past signals too, and needs no journey.
              </EmptyState>
            ) : (
              <Table caption="Path definitions" columns={columns} rows={rows} keyOf={({ name }) => name} />
            )
          }
        </ReadResult>
      </Panel>
      <CliEquivalent>sojourn path list</CliEquivalent>
      {creating && <NewDefinitionDialog rows={rows} close={() => setCreating(false)} />}
      {switching && <ToggleDialog workspace={workspace} row={switching} close={() => setSwitching(undefined)} />}
      {deleting && <DeleteDialog workspace={workspace} row={deleting} close={() => setDeleting(undefined)} />}
    </Page>
  );
}
