// One hook: its address, and what became of what arrived there.
import { useState } from "react";
import { navigate } from "../../routing";
import {
  Button,
  Checkbox,
  CopyableCommand,
  ConfirmDialog,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  Time,
  useActorFields,
} from "../../components";
import { callWrite, formatJsonBytes, refreshAll, useRead } from "../../api";
import { type GetHookResponse, type Hook, Hooks } from "../../api/integrations/hooks";
import { OutcomeCounts, DeliveriesPanel } from "./deliveries";
import style from "./hooks.module.css";
import { KeptEvents } from "./kept";
import { verifiesSignature } from "./outcomes";
import { PutHookDialog } from "./put";
import { PutDocumentDialog } from "./put-document";
import { PutKeyDialog } from "./put-key";
import { TestPayloadDialog } from "./test-payload";

interface HookDialogProps {
  workspace: string;
  name: string;
  isKey: boolean;
  close: () => void;
}

export function RenewDialog({ workspace, name, title = name, isKey, close }: HookDialogProps & { title?: string }) {
  const noun = isKey ? "key" : "URL";
  const who = useActorFields({ why: false });
  const [now, setNow] = useState(false);
  return (
    <ConfirmDialog
      title={`Regenerate the ${noun} of ${title}`}
      verb={`Regenerate ${noun}`}
      danger={now}
      needs={who.needs}
      close={close}
      act={() => callWrite(Hooks.method.renew, { workspace, name, now, actor: who.actor() }).finally(refreshAll)}
      done={`${title} has a new ${noun}`}
    >
      <p>
        {now
          ? `Requests with the old ${noun} are rejected immediately.`
          : `The old ${noun} keeps working for one day, so you have time to update the sender.`}
      </p>
      <Checkbox
        label={`Revoke the old ${noun} now`}
        hint={`Use this if the ${noun} has leaked.`}
        checked={now}
        onChange={({ target }) => setNow(target.checked)}
      />
      {who.fields}
    </ConfirmDialog>
  );
}

function DeleteDialog({ workspace, name, isKey, close }: HookDialogProps) {
  const noun = isKey ? "write key" : "webhook";
  const who = useActorFields({ why: false });
  return (
    <ConfirmDialog
      title={`Delete ${noun} ${name}`}
      verb={`Delete ${noun}`}
      danger
      needs={who.needs}
      close={close}
      act={async () => {
        await callWrite(Hooks.method.delete, { workspace, name, actor: who.actor() });
        navigate({ page: "hooks" });
        void refreshAll();
      }}
      done={`Deleted ${noun} ${name}`}
    >
      <p>Its requests will be rejected. A new one with the same name gets a different {isKey ? "key" : "URL"}.</p>
      {who.fields}
    </ConfirmDialog>
  );
}

function HookAddress({ hook }: { hook: GetHookResponse }) {
  const isKey = hook.writeKey !== "";
  return (
    <div className={style.address}>
      {hook.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      <h3 className={style.legend}>{isKey ? "Host" : "Webhook URL"}</h3>
      <CopyableCommand what={isKey ? "the host" : "the URL"}>{hook.address}</CopyableCommand>
      {isKey && <h3 className={style.legend}>Write key</h3>}
      {isKey && <CopyableCommand what="the write key">{hook.writeKey}</CopyableCommand>}
      {hook.oldUntil !== undefined && (
        <MutedText>
          The previous {isKey ? "key" : "URL"} works until <Time at={hook.oldUntil} />.
        </MutedText>
      )}
      {hook.secret !== "" && (
        <details>
          <summary>Signing secret</summary>
          <CopyableCommand what="the secret">{hook.secret}</CopyableCommand>
        </details>
      )}
      {hook.hook?.document && (
        <details className={style.body}>
          <summary>Document</summary>
          <pre>{hook.hook.document}</pre>
        </details>
      )}
      {hook.counts.length > 0 && <h3 className={style.legend}>Since the servers started</h3>}
      {hook.counts.length > 0 && <OutcomeCounts counts={hook.counts} />}
    </div>
  );
}

function EditDialog(props: { workspace: string; hook: Hook; last: string; close: () => void }) {
  if (props.hook.writeKey) return <PutKeyDialog {...props} />;
  return props.hook.document === "" ? <PutHookDialog {...props} /> : <PutDocumentDialog {...props} />;
}

export function HookDetails({ workspace, name }: { workspace: string; name: string }) {
  const read = useRead(Hooks.method.get, { workspace, name });
  const [open, setOpen] = useState<"renew" | "delete" | "test" | { hook: Hook; last: string }>();
  const close = () => setOpen(undefined);
  const hook = read.data?.hook;
  const latest = read.data?.deliveries.find(({ body }) => body.length > 0);
  const last = latest ? formatJsonBytes(latest.body) : "";
  const named = { workspace, name, isKey: hook?.writeKey !== undefined, close };
  // The list is about to redirect to the form's page.
  if (hook?.form) return null;
  return (
    <>
      <Panel
        title={name}
        beside={
          hook && (
            <span className={style.buttons}>
              <Button small onClick={() => setOpen({ hook, last })}>
                Edit…{" "}
              </Button>
              {!hook.check && !named.isKey && !verifiesSignature(hook.document) && (
                <Button small onClick={() => setOpen("test")}>
                  Send test payload…
                </Button>
              )}
              <Button small onClick={() => setOpen("renew")}>
                {named.isKey ? "Regenerate key…" : "Regenerate URL…"}
              </Button>
              <Button small onClick={() => setOpen("delete")}>
                Delete…
              </Button>
            </span>
          )
        }
      >
        <ReadResult read={read}>{(one) => <HookAddress hook={one} />}</ReadResult>
      </Panel>
      {hook && !named.isKey && <KeptEvents workspace={workspace} name={name} />}
      {read.data && <DeliveriesPanel hook={read.data} />}
      {open === "renew" && <RenewDialog {...named} />}
      {open === "test" && hook && read.data && (
        <TestPayloadDialog hook={hook} url={read.data.address} last={last} close={close} />
      )}
      {open === "delete" && <DeleteDialog {...named} />}
      {typeof open === "object" && <EditDialog workspace={workspace} {...open} close={close} />}
    </>
  );
}
