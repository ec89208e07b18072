// Lets someone who has an account accept or decline invitations to other workspaces.
import { callWrite, refreshAll, useRead } from "../../api";
import { Members, type WorkspaceInvitation } from "../../api/generated/sojourn/v1/members_pb";
import { profileTitle } from "../../api/access/people";
import { Button, buttonClass, useWrite, LoadingSkeleton } from "../../components";
import { LoginCard, LoginError } from "./card";

function InvitationResponse({ invitation: { name, profile, invitedBy } }: { invitation: WorkspaceInvitation }) {
  const { run, busy, error } = useWrite(async (accept: boolean) => {
    await callWrite(Members.method.answerInvitation, { name, accept });
    if (accept) location.replace(`/w/${encodeURIComponent(name)}/`);
    else await refreshAll();
  });
  return (
    <>
      <p>
        {invitedBy} has invited you to <b>{name}</b> ({profileTitle(profile)}). If you join, its administrators can see
        your name, phone number and last login.
      </p>
      <LoginError error={error} />
      <Button look="primary" disabled={busy} onClick={() => run(true)}>
        Join {name}
      </Button>
      <Button disabled={busy} onClick={() => run(false)}>
        Decline
      </Button>
    </>
  );
}

export function JoinPage({ email }: { email: string }) {
  const { data, error } = useRead(Members.method.listInvitations, {}, { every: false });
  return (
    <LoginCard title="Your invitations">
      <LoginError error={error} />
      {!data && !error && <LoadingSkeleton />}
      {data?.invitations.length === 0 && <p>{email} has no open invitations.</p>}
      {data?.invitations.map((invitation) => (
        <InvitationResponse key={invitation.name} invitation={invitation} />
      ))}
      <a className={buttonClass({ look: "quiet" })} href="/">
        Go to the console
      </a>
    </LoginCard>
  );
}
