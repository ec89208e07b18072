// Confirms pausing, resuming, releasing and discarding outgoing messages.
import { useState } from "react";
import type { ReadState } from "../api";
import { useTitleLookup } from "../api/journeys/titles";
import {
  CLUSTER_SCOPE,
  discardMessages,
  pauseSending,
  releaseOverdueMessages,
  resumeSending,
  type SendingPause,
  type SendingStatus,
  useSendingStatus,
  formatWaitingMessages,
} from "../api/messaging/sending";
import { ConfirmDialog, ErrorBox, SelectField, Table, TextField, useActorFields, LoadingSkeleton } from "../components";
import { formatNumber } from "../format/numbers";
import { humaniseId } from "../format/states";

const describeScope = (scope: string) => (scope === CLUSTER_SCOPE ? "all workspaces" : "this workspace");

function JourneyTitle({ workspace, journey }: { workspace: string; journey: string }) {
  return useTitleLookup(workspace).journey(journey);
}

export function PauseDialog({ scopes, close }: { scopes: string[]; close: () => void }) {
  const who = useActorFields({ why: false });
  const [scope, setScope] = useState(scopes[0] ?? "");
  const [reason, setReason] = useState("");
  return (
    <ConfirmDialog
      title={`Pause sending in ${describeScope(scope)}`}
      verb="Pause now"
      danger
      needs={who.needs}
      close={close}
      act={() => pauseSending(scope, who.actor(), reason.trim())}
      done="Sending is paused"
    >
      <p>
        Emails, webhooks and worker calls will wait until you resume or discard them. Signals are still accepted, and
        journeys keep running. Alert notifications and scheduled reports will wait until you resume.
      </p>
      {scopes.length > 1 && (
        <SelectField label="Apply to" value={scope} onChange={(event) => setScope(event.target.value)}>
          {scopes.map((one) => (
            <option key={one} value={one}>
              {humaniseId(describeScope(one))}
            </option>
          ))}
        </SelectField>
      )}
      {who.fields}
      <TextField
        label="Reason (optional)"
        maxLength={160}
        value={reason}
        onChange={(event) => setReason(event.target.value)}
      />
    </ConfirmDialog>
  );
}

export function ReleaseDialog({ close }: { close: () => void }) {
  const who = useActorFields({ why: false });
  return (
    <ConfirmDialog
      title="Release overdue messages"
      verb="Release now"
      needs={who.needs}
      close={close}
      act={() => releaseOverdueMessages(who.actor())}
      done="Overdue messages are released"
    >
      <p>
        Have your applications resend their signals first. Otherwise, a customer who has paid in the meantime can still
        get a reminder.
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

interface Props {
  pause: SendingPause;
  close: () => void;
}

function MessageBacklog({
  read,
  scope,
  journey = "",
}: {
  read: ReadState<SendingStatus>;
  scope: string;
  journey?: string;
}) {
  if (!read.data) return read.error ? <ErrorBox error={read.error} /> : <LoadingSkeleton />;
  const rows = read.data.waiting.filter((row) => journey === "" || row.journey === journey);
  return (
    <>
      {rows.length > 0 && (
        <Table
          caption="Waiting messages"
          rows={rows}
          keyOf={(row) => `${row.workspace} ${row.journey} ${row.kind}`}
          columns={[
            {
              key: "journey",
              title: "Journey",
              main: true,
              render: ({ workspace, journey }) => (
                <>
                  {scope === CLUSTER_SCOPE && `${workspace} / `}
                  <JourneyTitle workspace={workspace} journey={journey} />
                </>
              ),
            },
            { key: "kind", title: "Kind", render: (row) => humaniseId(row.kind) },
            { key: "count", title: "Waiting", number: true, render: (row) => formatNumber(row.count) },
          ]}
        />
      )}
      <p>Total: {formatWaitingMessages(read.data, journey)}.</p>
    </>
  );
}

export function ResumeDialog({ pause, close }: Props) {
  const who = useActorFields({ why: false });
  const read = useSendingStatus(pause.workspace, true);
  const hasOthers = read.data?.pauses.some(({ workspace }) => workspace !== pause.workspace);
  return (
    <ConfirmDialog
      title={`Resume sending in ${describeScope(pause.workspace)}`}
      verb="Resume now"
      needs={who.needs}
      close={close}
      act={() => resumeSending(pause, who.actor())}
      done="The pause has ended"
    >
      <p>
        Waiting messages will be checked against opt-outs, caps and quiet hours, and then sent.{" "}
        {hasOthers &&
          (pause.workspace === CLUSTER_SCOPE
            ? "Workspaces that were paused separately stay paused."
            : "They keep waiting while the whole cluster is paused.")}
      </p>
      {pause.holdsTimers && (
        <p>
          <b>Overdue timers will fire too.</b> Resume only after your applications have resent their signals, or
          customers may get reminders for things that they have already done.
        </p>
      )}
      <MessageBacklog read={read} scope={pause.workspace} />
      {who.fields}
    </ConfirmDialog>
  );
}

export function DiscardDialog({ pause, close }: Props) {
  const who = useActorFields({ why: false });
  const read = useSendingStatus(pause.workspace, true);
  const [journey, setJourney] = useState("");
  const journeys = new Set(["", ...(read.data?.waiting.map((row) => row.journey) ?? []), journey]);
  return (
    <ConfirmDialog
      title={`Discard waiting messages in ${describeScope(pause.workspace)}`}
      verb="Discard permanently"
      danger
      ready={read.data !== undefined}
      needs={who.needs}
      close={close}
      act={() => discardMessages(pause, who.actor(), journey)}
      done="The messages are being discarded"
    >
      <p>
        These messages will never be sent, even required ones such as receipts. You can’t undo this. Sending stays
        paused.
      </p>
      {pause.workspace !== CLUSTER_SCOPE && (
        <SelectField label="Journey" value={journey} onChange={(event) => setJourney(event.target.value)}>
          {[...journeys].map((name) => (
            <option key={name} value={name}>
              {name === "" ? "All journeys" : <JourneyTitle workspace={pause.workspace} journey={name} />}
            </option>
          ))}
        </SelectField>
      )}
      <MessageBacklog read={read} scope={pause.workspace} journey={journey} />
      {who.fields}
    </ConfirmDialog>
  );
}
