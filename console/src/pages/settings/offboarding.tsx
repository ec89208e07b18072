// Takes away a person's access: removes or disables them, and ends their sessions or one-time codes.
import { useState } from "react";
import { callWrite, refreshAll, useRead } from "../../api";
import { Members } from "../../api/generated/sojourn/v1/members_pb";
import { type Offboarding, type OffboardingItem, People, type Person } from "../../api/access/people";
import { Dashboards } from "../../api/generated/sojourn/v1/dashboards_pb";
import { useTitleLookup } from "../../api/journeys/titles";
import { Checkbox, ConfirmDialog, ErrorBox, Notice, SelectField, ReadResult, Time } from "../../components";
import { bindInput } from "../../components/submit";
import { OperationError, clientSideError } from "../../format/api-error";
import { formatList, pluralise } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import type { Props as Shared } from "./people-dialogs";
import { useWorkspaceTitles } from "./use-workspace-titles";

type Props = Shared & { person: Person };

const TIMEOUT_MS = 20_000;

function requireAllNodesConfirmed(done: string, { unconfirmedNodes }: { unconfirmedNodes: bigint[] }) {
  if (unconfirmedNodes.length === 0) return;
  const title = `${done}, but not confirmed by node ${formatList(unconfirmedNodes.map(String))}`;
  throw new OperationError(clientSideError(title, "A node that is cut off may admit them until it reconnects."));
}

/** The most names in one sentence. */
const MAX_LISTED_NAMES = 10;

function listNames(items: OffboardingItem[], name: (item: OffboardingItem) => string) {
  const more = items.length > MAX_LISTED_NAMES ? [`${items.length - MAX_LISTED_NAMES} more`] : [];
  return formatList([...items.slice(0, MAX_LISTED_NAMES).map(name), ...more]);
}

function OffboardingConsequences({ workspace: here, offboarding }: { workspace: string; offboarding: Offboarding }) {
  const workspaceTitle = useWorkspaceTitles();
  const titles = useTitleLookup(here);
  const dashboards = useRead(Dashboards.method.list, { workspace: here }, { every: false }).data?.dashboards;
  const elsewhere = ({ id, workspace }: OffboardingItem) => `${humaniseId(id)} in ${workspaceTitle(workspace)}`;
  const journeyTitle = (item: OffboardingItem) => (item.workspace === here ? titles.journey(item.id) : elsewhere(item));
  const dashboardTitle = (item: OffboardingItem) =>
    item.workspace === here
      ? dashboards?.find(({ name }) => name === item.id)?.title || humaniseId(item.id)
      : elsewhere(item);
  const { reports, alerts, invitations, tasks, tasksIncomplete, journeys, externalReports } = offboarding;
  return (
    <>
      {reports.length > 0 && <p>They stop getting the scheduled reports of {listNames(reports, dashboardTitle)}.</p>}
      {alerts.length > 0 && (
        <p>They stop getting the alerts of {listNames(alerts, ({ workspace }) => workspaceTitle(workspace))}.</p>
      )}
      {invitations.length > 0 && <p>Their invitations to {listNames(invitations, ({ id }) => id)} are withdrawn.</p>}
      {journeys.length > 0 && (
        <Notice tone="warn">
          Their address is in {pluralise(journeys.length, "journey")}: {listNames(journeys, journeyTitle)}. Emails and
          new tasks for them fail until you name someone else.
        </Notice>
      )}
      {externalReports.length > 0 && (
        <Notice tone="warn">
          Reports still go to external addresses:{" "}
          {listNames(externalReports, (item) => dashboardTitle(item) + (item.title && ` (${item.title})`))}. Check that
          none of them is theirs.
        </Notice>
      )}
      {tasks.length > 0 && (
        <Notice tone="warn">
          They still have {tasksIncomplete && "at least "}
          {pluralise(tasks.length, "open task")}: {listNames(tasks, ({ id, title }) => title || id)}. Reassign{" "}
          {tasks.length === 1 ? "it" : "them"} under Tasks.
        </Notice>
      )}
    </>
  );
}

function RevokeTokensOption({
  tokens,
  value,
  set,
}: {
  tokens: OffboardingItem[];
  value: boolean;
  set: (on: boolean) => void;
}) {
  if (tokens.length === 0) return null;
  return (
    <Checkbox
      label="Revoke the tokens that they created"
      hint={`They may have kept a copy of ${listNames(tokens, ({ id, title }) => `${id} (${title})`)}. Programs that use a revoked token stop working.`}
      checked={value}
      onChange={({ target }) => set(target.checked)}
    />
  );
}

export function RemovePersonDialog({ workspace, scope, person, close }: Props) {
  const workspaceTitle = useWorkspaceTitles();
  const places = person.grants.map((grant) => grant.workspace);
  const [from, setFrom] = useState(places.includes(workspace) ? workspace : (places[0] ?? scope));
  const [deleteAccount, setDeleteAccount] = useState(places.length === 0);
  const [revokeTokens, setRevokeTokens] = useState(false);
  // Someone who has yet to accept an invitation has no ID here.
  const request = { workspace: from, person: String(person.id || person.email), deleteAccount };
  const [sent, setSent] = useState(false);
  const { data: preview, error } = useRead(Members.method.previewRemoval, request, { every: false, when: !sent });
  const submit = async () => {
    setSent(true);
    const removing = callWrite(People.method.remove, { ...request, revokeTokens }, TIMEOUT_MS);
    requireAllNodesConfirmed("Removed", await removing.finally(refreshAll));
  };
  const remaining = formatList(preview?.remainingWorkspaces.map(workspaceTitle) ?? []) || "another workspace";
  return (
    <ConfirmDialog
      title={`Remove ${person.email}`}
      verb="Remove"
      danger
      ready={sent || preview !== undefined || error !== undefined}
      close={close}
      act={submit}
      done="Removed"
    >
      {places.length > 1 && (
        <>
          <SelectField label="Remove from" disabled={deleteAccount} {...bindInput(from, setFrom)}>
            {places.map((place) => (
              <option key={place} value={place}>
                {workspaceTitle(place)}
              </option>
            ))}
          </SelectField>
          <Checkbox
            label="Delete their account"
            checked={deleteAccount}
            onChange={({ target }) => setDeleteAccount(target.checked)}
          />
        </>
      )}
      {error && !sent && <ErrorBox error={error} />}
      {preview && (
        <p>
          {person.id === 0n
            ? "Their invitation is withdrawn."
            : preview.accountDeleted
              ? "Their account is deleted and their sessions end. The audit trail keeps their name."
              : `They lose their profile in ${workspaceTitle(from)}, but keep their access to ${remaining} and stay logged in.`}
        </p>
      )}
      {preview?.offboarding && (
        <>
          <OffboardingConsequences workspace={workspace} offboarding={preview.offboarding} />
          <RevokeTokensOption tokens={preview.offboarding.tokens} value={revokeTokens} set={setRevokeTokens} />
        </>
      )}
      {person.provider !== "" && (
        <Notice tone="warn">
          They can log in again while a rule of {person.provider} matches them. Remove them from the group there too, or
          disable them instead.
        </Notice>
      )}
    </ConfirmDialog>
  );
}

export function DisablePersonDialog({ scope, person, close }: Props) {
  const request = { workspace: scope, person: String(person.id) };
  const [revokeTokens, setRevokeTokens] = useState(false);
  // Disabling concerns the same tokens as deleting the account.
  const preview = useRead(Members.method.previewRemoval, { ...request, deleteAccount: true }, { every: false }).data;
  const submit = async () => {
    const disabling = callWrite(Members.method.disable, { ...request, revokeTokens }, TIMEOUT_MS);
    requireAllNodesConfirmed("Disabled", await disabling.finally(refreshAll));
  };
  return (
    <ConfirmDialog title={`Disable ${person.email}`} verb="Disable" danger close={close} act={submit} done="Disabled">
      <p>
        Their sessions and the invitations that they issued end. They keep their profiles, but cannot log in and get no
        reports or alerts until you enable them again.
      </p>
      <RevokeTokensOption tokens={preview?.offboarding?.tokens ?? []} value={revokeTokens} set={setRevokeTokens} />
    </ConfirmDialog>
  );
}

export function EnablePersonDialog({ scope, person, close }: Props) {
  const submit = () =>
    callWrite(Members.method.enable, { workspace: scope, person: String(person.id) }).finally(refreshAll);
  return (
    <ConfirmDialog title={`Enable ${person.email}`} verb="Enable" close={close} act={submit} done="Enabled">
      <p>They can log in again, with the profiles that they had.</p>
    </ConfirmDialog>
  );
}

export function EndSessionsDialog({ scope, person, close }: Props) {
  const request = { workspace: scope, person: String(person.id) };
  const read = useRead(Members.method.listSessions, request);
  const submit = async () =>
    requireAllNodesConfirmed("Ended", await callWrite(Members.method.endSessions, request).finally(refreshAll));
  return (
    <ConfirmDialog
      title={`End the sessions of ${person.email}`}
      verb="End sessions"
      danger
      close={close}
      act={submit}
      done="Sessions ended"
    >
      <ReadResult read={read}>
        {({ sessions }) =>
          sessions.length === 0 ? (
            <p>They are not logged in anywhere.</p>
          ) : (
            <ul>
              {sessions.map(({ id, client, browser, address, lastUsedAt }) => (
                <li key={id}>
                  {client || (browser ? "Browser" : "Command line")} at {address}, last active <Time at={lastUsedAt} />
                </li>
              ))}
            </ul>
          )
        }
      </ReadResult>
      <p>They can log in again. To prevent that, disable them.</p>
    </ConfirmDialog>
  );
}

export function ResetCodesDialog({ scope, person, close }: Props) {
  const submit = () =>
    callWrite(Members.method.resetCodes, { workspace: scope, person: String(person.id) }).finally(refreshAll);
  return (
    <ConfirmDialog
      title={`Reset the one-time codes of ${person.email}`}
      verb="Reset codes"
      danger
      close={close}
      act={submit}
      done="Codes reset"
    >
      <p>
        Their app and recovery codes stop working, and their sessions end. Their password is then enough to log in or to
        set up a new app, so make sure that the request really came from them.
      </p>
    </ConfirmDialog>
  );
}
