// Invites people, changes their profiles and resets their passwords.
import { useState } from "react";
import { callWrite, refreshAll, useRead } from "../../api";
import { Access } from "../../api/generated/sojourn/v1/access_pb";
import { type InviteResponse, isProfileForPeople, People, type Person, profileTitle } from "../../api/access/people";
import { useSession } from "../../api/access/session";
import { useWorkspaces, workspaceDisplayName } from "../../api/workspaces/workspaces";
import { Button, CopyableCommand, ConfirmDialog, Dialog, Notice, SelectField, TextField } from "../../components";
import dialog from "../../components/dialog.module.css";
import { bindInput } from "../../components/submit";
import { formatTimePhrase } from "../../format/times";

export type IssuedInvitation = InviteResponse;

export interface Props {
  workspace: string;
  /** The workspace whose people are listed, or `*`. */
  scope: string;
  issue: (issued: IssuedInvitation) => void;
  close: () => void;
}

/** Sending the email may take a while. */
const INVITE_TIMEOUT_MS = 20_000;

/** The profiles that people can be given in a workspace. */
export function useProfiles(workspace: string) {
  const profiles = useRead(Access.method.listProfiles, { workspace }, { every: false }).data?.profiles ?? [];
  return profiles.filter(({ name, builtIn }) => !builtIn || isProfileForPeople(name));
}

interface GrantChoice {
  workspace: string;
  profile: string;
}

function GrantFields({
  places,
  value,
  set,
}: {
  places: string[];
  value: GrantChoice;
  set: (value: GrantChoice) => void;
}) {
  const { can } = useSession();
  const profiles = useProfiles(value.workspace).filter(({ permissions }) =>
    permissions.every((name) => can(name, value.workspace)),
  );
  const unique = [...new Set(places)];
  const workspaces = useWorkspaces().data?.workspaces ?? [];
  const titles = new Map(workspaces.map((one) => [one.name, workspaceDisplayName(one)]));
  return (
    <>
      {unique.length > 1 && (
        <SelectField label="Workspace" {...bindInput(value.workspace, (workspace) => set({ ...value, workspace }))}>
          {unique.map((place) => (
            <option key={place} value={place}>
              {place === "*" ? "All workspaces" : (titles.get(place) ?? place)}
            </option>
          ))}
        </SelectField>
      )}
      <SelectField
        label="Profile"
        hint={profiles.find(({ name }) => name === value.profile)?.description}
        {...bindInput(value.profile, (profile) =>
          set({ profile, workspace: profile === "super_admin" && unique.includes("*") ? "*" : value.workspace }),
        )}
      >
        {[...new Set([...profiles.map(({ name }) => name), value.profile])].map((name) => (
          <option key={name} value={name}>
            {profileTitle(name)}
          </option>
        ))}
      </SelectField>
    </>
  );
}

export function InviteDialog({ workspace, issue, close }: Props) {
  const everywhere = useSession().can("members.write");
  const [email, setEmail] = useState("");
  const [name, setName] = useState("");
  const [grant, setGrant] = useState({ workspace, profile: "standard" });
  const submit = () =>
    callWrite(People.method.invite, { ...grant, email, name }, INVITE_TIMEOUT_MS)
      .then(issue)
      .finally(refreshAll);
  return (
    <ConfirmDialog
      title="Invite a person"
      verb="Invite"
      ready={email.includes("@")}
      close={close}
      act={submit}
      done="Invited"
    >
      <TextField label="Email" inputMode="email" data-first {...bindInput(email, setEmail)} />
      <TextField label="Name (optional)" {...bindInput(name, setName)} />
      <GrantFields places={everywhere ? [workspace, "*"] : [workspace]} value={grant} set={setGrant} />
    </ConfirmDialog>
  );
}

const findWorkspaceGrant = ({ grants }: Person, workspace: string) =>
  grants.find((grant) => grant.workspace === workspace);

export function ChangeProfileDialog({ workspace, person, issue, close }: Props & { person: Person }) {
  const everywhere = useSession().can("members.write");
  const current = findWorkspaceGrant(person, workspace) ?? person.grants[0];
  const [grant, setGrant] = useState({
    workspace: current?.workspace ?? workspace,
    profile: current?.profile ?? "standard",
  });
  const places = [workspace, ...person.grants.map((own) => own.workspace), ...(everywhere ? ["*"] : [])];
  const submit = () =>
    callWrite(People.method.grant, { ...grant, person: String(person.id) }, INVITE_TIMEOUT_MS)
      .then((response) => (response.link !== "" || response.emailed) && issue(response))
      .finally(refreshAll);
  return (
    <ConfirmDialog title={`Edit ${person.email}`} verb="Save profile" close={close} act={submit} done="Profile saved">
      <GrantFields places={places} value={grant} set={setGrant} />
      {findWorkspaceGrant(person, grant.workspace)?.external && (
        <p>The profile that you choose overrides the provider’s rules.</p>
      )}
    </ConfirmDialog>
  );
}

export function ResetDialog({ scope, person, issue, close }: Props & { person: Person }) {
  const invited = person.lastLoginAt === undefined;
  const submit = () =>
    callWrite(People.method.resetPassword, { workspace: scope, person: String(person.id) }, INVITE_TIMEOUT_MS)
      .then(issue)
      .finally(refreshAll);
  return (
    <ConfirmDialog
      title={invited ? `Invite ${person.email} again` : `Reset the password of ${person.email}`}
      verb={invited ? "Resend invitation" : "Reset password"}
      danger={!invited}
      close={close}
      act={submit}
      done="New link created"
    >
      <p>
        {invited
          ? "They get a new link, and the previous one stops working."
          : "Their password stops working and their sessions end. They get a link to choose a new password."}
      </p>
    </ConfirmDialog>
  );
}

export function IssuedLinkDialog({ issued, close }: { issued: IssuedInvitation; close: () => void }) {
  const { person, link, emailed, emailError, needsAcceptance } = issued;
  const until = person?.linkExpiresAt === undefined ? "" : formatTimePhrase(person.linkExpiresAt);
  const expiry = needsAcceptance
    ? ` They already have an account, and get the profile when they accept. The invitation expires ${until}.`
    : ` It works once, and expires ${until}.`;
  return (
    <Dialog title={link !== "" ? "Pass this link on" : emailed ? "Email sent" : "Access granted"} close={close}>
      <div className={dialog.body}>
        {emailError !== "" && <Notice tone="warn">The email could not be sent: {emailError}</Notice>}
        {link !== "" && (
          <>
            <p>
              Send it to <b>{person?.email}</b>
              {needsAcceptance ? "." : " privately: anyone who has it can log in as them."}
              {expiry}
            </p>
            <CopyableCommand what="the link">{link}</CopyableCommand>
          </>
        )}
        {emailed && (
          <p>
            A link was sent to <b>{person?.email}</b>.{expiry}
          </p>
        )}
        {link === "" && !emailed && emailError === "" && (
          <p>
            <b>{person?.email}</b> already has an account, and can log in with it.
          </p>
        )}
      </div>
      <div className={dialog.buttons}>
        <Button look="primary" data-first onClick={close}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}
