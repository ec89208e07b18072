// The relays that carry some email instead of the default provider.
import { useState } from "react";
import { callWrite, Cluster, refreshAll, useRead } from "../../api";
import { EmailSetup, type EmailSetupStatus, type NamedRelay, Source } from "../../api/messaging/email-setup";
import { summariseRelay } from "../../api/messaging/relay";
import { useWorkspaces, WorkspaceState } from "../../api/workspaces/workspaces";
import { Button, type Column, ConfirmDialog, MutedText, Notice, Panel, Table, Tag } from "../../components";
import { currentUserName } from "../../format/me";
import { NamedRelayDialog } from "./named-relay-dialog";
import { MESSAGE_CLASS_TITLES } from "./named-relay-values";
import { parseRelayUrl } from "./relay-url";
import style from "./settings.module.css";

const listTitles = (names: readonly string[], titles: ReadonlyMap<string, string>) =>
  names.map((name) => titles.get(name) || name).join(", ");

function RelayHealth({ relay, status }: { relay: NamedRelay; status: EmailSetupStatus }) {
  const cluster = useRead(Cluster.method.getStatus, {}).data;
  const summary = cluster && summariseRelay(cluster, relay.name);
  const hasPassword = status.namedRelays.some((one) => one.relay === relay && one.hasPassword);

  if (status.source !== Source.SAVED || relay.classes.length === 0) return <Tag tone="quiet">Not in use</Tag>;
  if (relay.user && !hasPassword) return <Tag tone="bad">Needs its password</Tag>;
  if (summary?.failure) return <Tag tone="bad">Failing</Tag>;
  return <Tag tone="good">In use</Tag>;
}

function RemoveRelayDialog({ name, close }: { name: string; close: () => void }) {
  const remove = async () => {
    await callWrite(EmailSetup.method.deleteRelay, { name, actor: currentUserName() });
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Remove the relay “${name}”?`}
      verb="Remove relay"
      done="Relay removed"
      danger
      close={close}
      act={remove}
    >
      <p>
        Its emails, including those that are waiting, will go through another relay that matches, or else the default
        provider.
      </p>
    </ConfirmDialog>
  );
}

export function NamedRelaysPanel({ status }: { status: EmailSetupStatus }) {
  const [editing, setEditing] = useState<{ relay?: NamedRelay }>();
  const [removing, setRemoving] = useState<string>();
  const workspaces = useWorkspaces().data?.workspaces.filter(({ state }) => state === WorkspaceState.ACTIVE);
  const workspaceTitles = new Map(workspaces?.map(({ name, title }) => [name, title]));
  const relays = status.namedRelays.flatMap(({ relay }) => relay ?? []);
  const mayEdit = status.source === Source.SAVED;
  if (!mayEdit && relays.length === 0) return null;

  const columns: Column<NamedRelay>[] = [
    { key: "name", title: "Name", main: true, render: ({ name }) => name },
    { key: "host", title: "Host", render: ({ url }) => parseRelayUrl(url).host },
    {
      key: "classes",
      title: "Used for",
      render: ({ classes }) => listTitles(classes, MESSAGE_CLASS_TITLES) || "Nothing",
    },
    {
      key: "workspaces",
      title: "Workspaces",
      render: (relay) => listTitles(relay.workspaces, workspaceTitles) || "All",
    },
    { key: "status", title: "Status", render: (relay) => <RelayHealth relay={relay} status={status} /> },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (relay) => (
        <span className={style.buttons}>
          {mayEdit && (
            <Button small onClick={() => setEditing({ relay })}>
              Edit…
            </Button>
          )}
          <Button small onClick={() => setRemoving(relay.name)}>
            Remove…
          </Button>
        </span>
      ),
    },
  ];
  return (
    <>
      {status.source === Source.CONFIGURATION && (
        <Notice tone="warn">The server’s configuration overrides the relays below.</Notice>
      )}
      {status.source === Source.UNSPECIFIED && (
        <Notice tone="warn">The relays below send nothing until you save a default provider.</Notice>
      )}
      <Panel
        title="Other relays"
        flush={relays.length > 0}
        beside={
          mayEdit && (
            <Button small onClick={() => setEditing({})}>
              Add a relay…
            </Button>
          )
        }
      >
        {relays.length === 0 ? (
          <MutedText>Keep newsletters apart from receipts, or give a workspace its own provider.</MutedText>
        ) : (
          <Table caption="Other relays" columns={columns} rows={relays} keyOf={({ name }) => name} />
        )}
      </Panel>
      {editing && (
        <NamedRelayDialog
          {...editing}
          status={status}
          workspaceTitles={workspaceTitles}
          close={() => setEditing(undefined)}
        />
      )}
      {removing && <RemoveRelayDialog name={removing} close={() => setRemoving(undefined)} />}
    </>
  );
}
