// Permission profiles: the built-in ones, and custom sets of permissions.
import { useState } from "react";
import { callWrite, refreshAll, useRead } from "../../api";
import { Access, type PermissionInfo, type Profile } from "../../api/access/access";
import { useSession } from "../../api/access/session";
import {
  CliEquivalent,
  Button,
  Checkbox,
  type Column,
  ConfirmDialog,
  Dialog,
  Panel,
  MutedText,
  ReadResult,
  Table,
  TextField,
} from "../../components";
import { currentUserName } from "../../format/me";
import { pluralise } from "../../format/numbers";
import { profileTitle } from "../../api/access/people";
import style from "./access.module.css";
import { useSettingsScope } from "./scope";
import type { SectionProps } from "./sections";

/** For a permission that is part of another, that other permission. The server lists only the wider one. */
const parentPermissions = new Map([
  ["journeys.propose", "journeys.draft"],
  ["messages.send", "journeys.publish"],
]);
const parentPermission = (permission: string) => parentPermissions.get(permission);

interface EditProfileDialogProps {
  workspace: string;
  /** The profile to edit or copy. */
  from: Profile | undefined;
  isNew: boolean;
  taken: readonly string[];
  available: readonly PermissionInfo[];
  close: () => void;
}

function EditProfileDialog({ workspace, from, isNew, taken, available, close }: EditProfileDialogProps) {
  const { can } = useSession();
  const canGrant = (permission: string) =>
    available.some((one) => one.name === permission) &&
    [permission, parentPermission(permission)].some((one) => one !== undefined && can(one, workspace));
  const [typed, setTyped] = useState(isNew ? "" : (from?.name ?? ""));
  const [description, setDescription] = useState(isNew ? "" : (from?.description ?? ""));
  const [permissions, setPermissions] = useState((from?.permissions ?? []).filter((one) => !isNew || canGrant(one)));
  const isImplied = (permission: string) => permissions.some((one) => one === parentPermission(permission));
  const name = typed.trim();
  const isTaken = isNew && taken.includes(name);
  const profile = { name, description: description.trim(), permissions };
  return (
    <ConfirmDialog
      title={isNew ? "New profile" : `Edit ${name}`}
      verb={isNew ? "Create profile" : "Save profile"}
      wide
      ready={!isTaken}
      needs={[...(name === "" ? ["a name"] : []), ...(permissions.length === 0 ? ["a permission"] : [])]}
      close={close}
      act={() =>
        callWrite(Access.method.putProfile, { workspace, profile, actor: currentUserName() }).finally(refreshAll)
      }
      done={`Profile ${name} saved`}
    >
      {isNew ? (
        <TextField
          label="Name"
          hint="Lower-case letters, digits and underscores, such as support_agent."
          error={isTaken ? "A profile with this name already exists." : undefined}
          data-first
          value={typed}
          onChange={({ target }) => setTyped(target.value)}
        />
      ) : (
        <p>Changes apply immediately to everyone who has this profile.</p>
      )}
      <TextField label="Description" value={description} onChange={({ target }) => setDescription(target.value)} />
      <fieldset className={style.checks}>
        <legend>Permissions. You can only give those that you have.</legend>
        {available.map((one) => (
          <Checkbox
            key={one.name}
            label={<code>{one.name}</code>}
            hint={one.description}
            disabled={!canGrant(one.name) || isImplied(one.name)}
            checked={permissions.includes(one.name) || isImplied(one.name)}
            onChange={({ target }) =>
              setPermissions(
                target.checked ? [...permissions, one.name] : permissions.filter((other) => other !== one.name),
              )
            }
          />
        ))}
      </fieldset>
    </ConfirmDialog>
  );
}

export default function ProfilesSection({ place }: SectionProps) {
  const { scope: workspace, control } = useSettingsScope(place, "members.read");
  const read = useRead(Access.method.listProfiles, { workspace }, { every: 15_000 });
  const [dialog, setDialog] = useState<{ kind: "view" | "new" | "edit" | "delete"; profile?: Profile }>();
  const close = () => setDialog(undefined);
  const available = (read.data?.permissions ?? []).filter(({ cluster }) => !cluster || workspace === "*");
  const permissionsOf = (profile: Profile) => available.filter(({ name }) => profile.permissions.includes(name));
  const columns: Column<Profile>[] = [
    {
      key: "name",
      title: "Profile",
      main: true,
      render: ({ name, description }) => (
        <span className={style.cell}>
          <span>{profileTitle(name)}</span> <MutedText>{description}</MutedText>
        </span>
      ),
    },
    {
      key: "type",
      title: "Type",
      render: (profile) => (profile.builtIn ? "Built-in" : profile.workspace === "*" ? "Cluster-wide" : "Custom"),
    },
    {
      key: "permissions",
      title: "Permissions",
      render: (profile) =>
        permissionsOf(profile).length > 0 && (
          <Button small look="quiet" onClick={() => setDialog({ kind: "view", profile })}>
            {pluralise(permissionsOf(profile).length, "permission")}
          </Button>
        ),
    },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (profile) => (
        <span className={style.buttons}>
          <Button small needs="members.write" onClick={() => setDialog({ kind: "new", profile })}>
            Duplicate…
          </Button>
          {profile.workspace === workspace && (
            <>
              <Button small needs="members.write" onClick={() => setDialog({ kind: "edit", profile })}>
                Edit…
              </Button>
              <Button small needs="members.write" onClick={() => setDialog({ kind: "delete", profile })}>
                Delete…
              </Button>
            </>
          )}
        </span>
      ),
    },
  ];
  const name = dialog?.profile?.name ?? "";
  return (
    <>
      {control && <div className={style.bar}>{control}</div>}
      <Panel
        title="Permission profiles"
        flush
        beside={
          <Button small needs="members.write" disabled={!read.data} onClick={() => setDialog({ kind: "new" })}>
            New profile…
          </Button>
        }
      >
        <ReadResult read={read} lines={8}>
          {({ profiles }) => (
            <Table
              caption="Permission profiles"
              columns={columns}
              rows={profiles}
              keyOf={(profile) => `${profile.workspace} ${profile.name}`}
            />
          )}
        </ReadResult>
      </Panel>
      <CliEquivalent>{`sojourn profile list ${workspace === "*" ? "--cluster" : `--workspace ${workspace}`}`}</CliEquivalent>
      {dialog?.kind === "view" && dialog.profile && (
        <Dialog title={`Permissions of ${profileTitle(name)}`} close={close} wide>
          <ul className={style.body}>
            {permissionsOf(dialog.profile).map((one) => (
              <li key={one.name}>
                <code>{one.name}</code> <MutedText>{one.description}</MutedText>
              </li>
            ))}
          </ul>
        </Dialog>
      )}
      {(dialog?.kind === "new" || dialog?.kind === "edit") && (
        <EditProfileDialog
          workspace={workspace}
          from={dialog.profile}
          isNew={dialog.kind === "new"}
          taken={(read.data?.profiles ?? []).map((profile) => profile.name)}
          available={available}
          close={close}
        />
      )}
      {dialog?.kind === "delete" && (
        <ConfirmDialog
          title={`Delete ${name}?`}
          verb="Delete profile"
          danger
          close={close}
          act={() =>
            callWrite(Access.method.deleteProfile, { workspace, name, actor: currentUserName() }).finally(refreshAll)
          }
          done={`Profile ${name} deleted`}
        >
          <p>You can’t delete a profile while a person or application has it.</p>
        </ConfirmDialog>
      )}
    </>
  );
}
