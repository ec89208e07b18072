// The senders and destinations that the workspace may use.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { Restrictions } from "../../api/workspaces/restrictions";
import { useSession } from "../../api/access/session";
import { useWorkspace } from "../../api/workspaces/workspaces";
import {
  announce,
  CliEquivalent,
  Button,
  Checkbox,
  Dialog,
  ErrorBox,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  TextArea,
  useWrite,
} from "../../components";
import dialog from "../../components/dialog.module.css";
import { bindInput } from "../../components/submit";
import { currentUserName } from "../../format/me";
import type { SectionProps } from "./sections";
import style from "./settings.module.css";

const ALLOW_LISTS = [
  {
    key: "senders",
    field: "allowedSenders",
    title: "Allowed senders",
    any: "The workspace can send email from any address.",
    some: "The workspace can send email only from these domains and addresses:",
    none: "The workspace can’t send email to customers, because no sender is allowed.",
    hint: "One per line: a domain (shop.example), its subdomains (*.shop.example) or an address.",
  },
  {
    key: "destinations",
    field: "allowedDestinations",
    title: "Allowed destinations",
    any: "The workspace’s endpoints can reach any host, including those on the servers’ own network.",
    some: "The workspace’s endpoints and webhooks can reach only these hosts and networks:",
    none: "The workspace can’t make requests, because no destination is allowed.",
    hint:
      "One per line, with an optional port: a host (api.example), its subdomains (*.api.example), a network " +
      "(10.1.0.0/16), or “public” for the whole internet. A private address needs an entry for its network.",
  },
] as const;
type AllowList = (typeof ALLOW_LISTS)[number];

interface EditDialogProps {
  workspace: string;
  list: AllowList;
  entries: string[] | undefined;
  close: () => void;
}

function EditDialog({ workspace, list, entries: current, close }: EditDialogProps) {
  // Saving sends only the difference from these initial entries, so other users' additions are kept.
  const [entries] = useState(current);
  const [restricted, setRestricted] = useState(entries !== undefined);
  const [text, setText] = useState(entries?.join("\n") ?? "");
  const { run, reset, busy, data, error } = useWrite(async (confirmed: boolean) => {
    const add = text.split(/[\s,]+/).filter((entry) => entry !== "");
    const remove = entries?.filter((entry) => !add.includes(entry));
    const clear = entries === undefined && add.length === 0;
    const request = { workspace, [list.key]: restricted ? { add, remove, clear } : { unrestricted: true } };
    if (restricted && !confirmed) {
      const dryRun = (edit: object) => callWrite(Restrictions.method.set, { ...edit, workspace, dryRun: true });
      const [before, after] = await Promise.all([dryRun({}), dryRun(request)]);
      const blocked = after.warnings.filter((warning) => !before.warnings.includes(warning));
      if (blocked.length > 0) return blocked;
    }
    await callWrite(Restrictions.method.set, { ...request, actor: currentUserName() }).finally(refreshAll);
    announce(`${list.title} saved`);
    close();
    return undefined;
  });
  return (
    <Dialog title={list.title} close={close}>
      <form
        onChange={reset}
        onSubmit={(event) => {
          event.preventDefault();
          run(data !== undefined);
        }}
      >
        <div className={dialog.body}>
          <Checkbox
            label={`Allow only the listed ${list.key}`}
            data-first
            checked={restricted}
            onChange={({ target }) => setRestricted(target.checked)}
          />
          {restricted && <TextArea code label="Entries" hint={list.hint} rows={6} {...bindInput(text, setText)} />}
          {data && (
            <Notice tone="warn">
              <b>This change affects what the workspace sends now:</b>
              {data.map((warning) => (
                <p key={warning}>{warning}</p>
              ))}
            </Notice>
          )}
          {error && <ErrorBox error={error} />}
        </div>
        <div className={dialog.buttons}>
          <Button onClick={close}>Cancel</Button>
          <Button type="submit" look={data ? "danger" : "primary"} disabled={busy}>
            {data ? "Save anyway" : `Save ${list.key}`}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

export default function RestrictionsSection({ workspace }: SectionProps) {
  const read = useWorkspace(workspace);
  const mayEdit = useSession().can("cluster.access");
  const [editing, setEditing] = useState<AllowList>();
  const entriesOf = ({ field }: AllowList) => read.data?.workspace?.[field]?.entries;
  return (
    <>
      {ALLOW_LISTS.map((list) => {
        const entries = entriesOf(list);
        const edit = (
          <Button small onClick={() => setEditing(list)}>
            Edit {list.key}
          </Button>
        );
        return (
          <Panel key={list.key} title={list.title} beside={mayEdit && read.data && edit}>
            <ReadResult read={read}>
              {() => (
                <div className={style.section}>
                  <p>{entries === undefined ? list.any : entries.length === 0 ? list.none : list.some}</p>
                  {entries !== undefined && entries.length > 0 && (
                    <ul aria-label={list.title}>
                      {entries.map((entry) => (
                        <li key={entry}>
                          <code>{entry}</code>
                        </li>
                      ))}
                    </ul>
                  )}
                </div>
              )}
            </ReadResult>
          </Panel>
        );
      })}
      {!mayEdit && <MutedText>A super administrator can change these restrictions.</MutedText>}
      <CliEquivalent>sojourn workspace restrict</CliEquivalent>
      {editing && (
        <EditDialog
          workspace={workspace}
          list={editing}
          entries={entriesOf(editing)}
          close={() => setEditing(undefined)}
        />
      )}
    </>
  );
}
