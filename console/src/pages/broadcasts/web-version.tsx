// A broadcast's web version: the choice to have one, its link, and taking it down.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { Audiences, type Broadcast } from "../../api/audiences/audiences";
import { Button, Checkbox, ConfirmDialog, CopyableCommand, MutedText, Panel, useActorFields } from "../../components";
import { useCan } from "../../routing";
import style from "./broadcasts.module.css";

export function WebVersionCheckbox({ checked, set }: { checked: boolean; set: (checked: boolean) => void }) {
  return (
    <Checkbox
      label="Add a “View in browser” link"
      hint="Anyone with the link can read the email, with default values and without personal links."
      checked={checked}
      onChange={({ target }) => set(target.checked)}
    />
  );
}

interface Props {
  workspace: string;
  broadcast: Broadcast;
}

function OnlineDialog({ workspace, broadcast, online, close }: Props & { online: boolean; close: () => void }) {
  const who = useActorFields({ why: false });
  const submit = async () => {
    const request = { workspace, name: broadcast.name, online, actor: who.actor() };
    await callWrite(Audiences.method.setBroadcastWebVersion, request);
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={online ? "Put the web version back" : "Take the web version down"}
      verb={online ? "Put it back" : "Take it down"}
      danger={!online}
      needs={who.needs}
      close={close}
      act={submit}
      done={online ? "Web version put back" : "Web version taken down"}
    >
      <p>
        {online
          ? "The link works again for everyone who has it."
          : "The link will say that the email is no longer available. You can put the page back later."}
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

function WebVersionStatus({ webVersion, endedAt, listed }: Broadcast) {
  if (webVersion?.takenDown) return <MutedText>The page has been taken down.</MutedText>;
  if (!webVersion?.url) {
    return (
      <MutedText>
        {listed === undefined && endedAt === undefined
          ? "The page is published when sending starts."
          : "There is no page. It needs a public URL, and is kept only as long as the sent email."}
      </MutedText>
    );
  }
  return (
    <div className={style.stack}>
      <CopyableCommand what="the link">{webVersion.url}</CopyableCommand>
      <p>
        <a href={webVersion.url} target="_blank" rel="noreferrer">
          Open the web version
        </a>{" "}
        <MutedText>The link is the same for every reader, so anyone can share it.</MutedText>
      </p>
    </div>
  );
}

export function WebVersionPanel({ workspace, broadcast }: Props) {
  // Whether the open dialog puts the page back.
  const [online, setOnline] = useState<boolean>();
  const mayPublish = useCan("journeys.publish");
  if (!broadcast.webVersion) return null;

  const { takenDown } = broadcast.webVersion;
  const action = (!takenDown || mayPublish) && (
    <Button small needs="executions.act" onClick={() => setOnline(takenDown)}>
      {takenDown ? "Put back…" : "Take down…"}
    </Button>
  );
  return (
    <Panel title="Web version" beside={action}>
      <WebVersionStatus {...broadcast} />
      {online !== undefined && (
        <OnlineDialog workspace={workspace} broadcast={broadcast} online={online} close={() => setOnline(undefined)} />
      )}
    </Panel>
  );
}
