// The identifiers that belong to one person, and those that could not be linked.
import { useState } from "react";
import { type Identifier, Link } from "../../routing";
import {
  Button,
  Checkbox,
  type Column,
  CopyableCommand,
  ConfirmDialog,
  EmptyState,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  Table,
  TextArea,
  TextField,
  Time,
  useActorFields,
} from "../../components";
import { pluralise } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { callWrite, type IdentityConflict, parseIdentifier, refreshAll } from "../../api";
import { identifierText, type IdentitySettings, Linking, useConflicts, useIdentity } from "../../api/customers/linking";
import { useCan } from "../../api/access/can";
import style from "./settings.module.css";

interface EditDialogProps {
  workspace: string;
  saved: IdentitySettings | undefined;
  warn: (warnings: string[]) => void;
  close: () => void;
}

function EditDialog({ workspace, saved, warn, close }: EditDialogProps) {
  const who = useActorFields({ why: false });
  const [added, setAdded] = useState("");
  const [shared, setShared] = useState<readonly string[]>(saved?.shared ?? []);
  const [ignored, setIgnored] = useState(saved?.ignored.map(identifierText).join("\n") ?? "");
  const names = [...new Set([...(saved?.names ?? []), ...added.split(/[\s,]+/).filter((name) => name !== "")])];
  const save = async () => {
    const lines = ignored.split("\n").filter((line) => line.trim() !== "");
    const settings = {
      names,
      shared: names.filter((name) => shared.includes(name)),
      ignored: lines.map(parseIdentifier),
    };
    const { warnings, lagging } = await callWrite(Linking.method.putSettings, {
      workspace,
      settings,
      actor: who.actor(),
    });
    const waiting =
      lagging.length > 0 ? [`the settings have not reached ${pluralise(lagging.length, "shard")} yet`] : [];
    warn([...warnings, ...waiting]);
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title="Linked identifiers"
      verb="Save identifiers"
      needs={[...(names.length === 0 ? ["an identifier"] : []), ...who.needs]}
      close={close}
      act={save}
      done="Identity settings saved"
    >
      <TextField
        label={saved ? "Add identifiers" : "Identifiers, strongest first"}
        hint={saved ? `They rank below ${saved.names.join(", ")}.` : "For example: crm_id, email, phone, visitor"}
        code
        data-first
        value={added}
        onChange={({ target }) => setAdded(target.value)}
      />
      {added.trim() !== "" && <Notice tone="warn">Once saved, identifiers cannot be removed or reordered.</Notice>}
      {names.length > 1 && (
        <fieldset className={style.names}>
          <legend>Shared by several people, like a family’s browser</legend>
          {names.slice(1).map((name) => (
            <Checkbox
              key={name}
              label={name}
              checked={shared.includes(name)}
              onChange={({ target }) =>
                setShared(target.checked ? [...shared, name] : shared.filter((other) => other !== name))
              }
            />
          ))}
        </fieldset>
      )}
      <TextArea
        label="Values to ignore"
        hint="One per line, such as email=none@example.com. Placeholders like null and undefined are always ignored."
        code
        rows={3}
        value={ignored}
        onChange={({ target }) => setIgnored(target.value)}
      />
      {who.fields}
    </ConfirmDialog>
  );
}

const customerLink = (identifier: Identifier | undefined) =>
  identifier && (
    <Link to={{ page: "customer", customer: { name: identifier.name, value: identifier.value } }}>
      {identifierText(identifier)}
    </Link>
  );

const conflictColumns: Column<IdentityConflict>[] = [
  { key: "identifier", title: "Identifier", main: true, render: ({ identifier }) => identifierText(identifier) },
  { key: "owner", title: "Belongs to", render: ({ owner }) => customerLink(owner) },
  { key: "customer", title: "Also sent for", render: ({ customer }) => customerLink(customer) },
  { key: "reason", title: "Reason", render: ({ reason }) => reason },
  { key: "at", title: "Since", render: ({ at }) => <Time at={at} /> },
];

function ConflictsPanel({ workspace }: { workspace: string }) {
  const read = useConflicts(workspace);
  return (
    <Panel
      title="Conflicts"
      beside={
        <Button small look="quiet" onClick={read.again}>
          Refresh
        </Button>
      }
    >
      <ReadResult read={read}>
        {({ conflicts, more }) =>
          conflicts.length === 0 ? (
            <EmptyState title="No conflicts">
              An identifier appears here when it is sent for two different people.
            </EmptyState>
          ) : (
            <div className={style.section}>
              <MutedText>If two of these customers are one person, open either and merge them.</MutedText>
              <Table
                caption="Conflicts"
                columns={conflictColumns}
                rows={conflicts}
                keyOf={({ customer, identifier }) => `${identifierText(customer)} ${identifierText(identifier)}`}
              />
              {more && (
                <>
                  <MutedText>There may be more. This command lists them all:</MutedText>
                  <CopyableCommand>{`sojourn identity conflicts --workspace ${workspace}`}</CopyableCommand>
                </>
              )}
            </div>
          )
        }
      </ReadResult>
    </Panel>
  );
}

function identifierColumns({ names, shared, ignored }: IdentitySettings): Column<string>[] {
  const valuesOf = (name: string) => ignored.filter((one) => one.name === name).map(({ value }) => value);
  return [
    { key: "name", title: "Identifier", main: true, render: (name) => name },
    { key: "rank", title: "Rank", render: (name) => names.indexOf(name) + 1 },
    { key: "shared", title: "Shared", render: (name) => (shared.includes(name) ? "Yes" : "No") },
    { key: "ignored", title: "Ignored values", render: (name) => valuesOf(name).join(", ") },
  ];
}

export function IdentitySection({ workspace }: { workspace: string }) {
  const read = useIdentity(workspace);
  const [editing, setEditing] = useState(false);
  const [warnings, setWarnings] = useState<string[]>([]);
  const saved = read.data?.settings;
  const seesCustomers = useCan("executions.read");
  return (
    <div className={style.sections}>
      <Panel
        title="Linked identifiers"
        beside={
          saved && (
            <Button needs="workspace.write" small onClick={() => setEditing(true)}>
              Edit…
            </Button>
          )
        }
      >
        <ReadResult read={read}>
          {({ settings }) =>
            settings ? (
              <div className={style.section}>
                <Table
                  caption="Linked identifiers"
                  columns={identifierColumns(settings)}
                  rows={settings.names}
                  keyOf={String}
                />
                <MutedText>
                  A signal with several of these identifiers merges their customers. This command counts those that
                  earlier signals left unlinked, and links them if you add --yes:
                </MutedText>
                <CopyableCommand>{`sojourn identity backfill --workspace ${workspace}`}</CopyableCommand>
              </div>
            ) : (
              <EmptyState
                title="Identifiers are not linked"
                action={
                  <Button needs="workspace.write" look="primary" onClick={() => setEditing(true)}>
                    Link identifiers…
                  </Button>
                }
              >
                Your website, mailer and CRM may each know a person by a different identifier. Link them to get one
                customer with one timeline.
              </EmptyState>
            )
          }
        </ReadResult>
      </Panel>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {toSentence(warning)}
        </Notice>
      ))}
      {saved && seesCustomers && <ConflictsPanel workspace={workspace} />}
      {editing && <EditDialog workspace={workspace} saved={saved} warn={setWarnings} close={() => setEditing(false)} />}
    </div>
  );
}
