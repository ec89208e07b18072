// Creates or edits a write key for Segment's libraries.
import { useState } from "react";
import { navigate } from "../../routing";
import { ChoiceGroup, ConfirmDialog, MutedText, TextField, useActorFields } from "../../components";
import { GroupAccountsField } from "../../components/group-accounts";
import { bindInput } from "../../components/submit";
import { callWrite, refreshAll } from "../../api";
import { type Hook, Hooks } from "../../api/integrations/hooks";
import { splitCommaList, NameField, unmetNameRequirements } from "./fields";
import style from "./hooks.module.css";

const writeKeyKinds = [
  ["server", "Server"],
  ["browser", "Website or app"],
] as const;

interface Props {
  workspace: string;
  hook?: Hook;
  /** The names of the other hooks. */
  taken?: readonly string[];
  close: () => void;
}

export function PutKeyDialog({ workspace, hook, taken = [], close }: Props) {
  const who = useActorFields({ why: false });
  const [name, setName] = useState(hook?.name ?? "");
  const [kind, setKind] = useState<"server" | "browser">(hook?.writeKey?.browser ? "browser" : "server");
  const [prefix, setPrefix] = useState(hook?.type ?? "");
  const [userId, setUserId] = useState(hook?.writeKey?.userId ?? "");
  const [anonymousId, setAnonymousId] = useState(hook?.writeKey?.anonymousId ?? "");
  const [traits, setTraits] = useState(hook?.writeKey?.traits.join(", ") ?? "");
  const [accounts, setAccounts] = useState(hook?.writeKey?.accounts ?? false);
  const [rate, setRate] = useState(hook?.rate ? String(hook.rate) : "");
  const browser = kind === "browser";
  const submit = async () => {
    const writeKey = {
      browser,
      userId: userId.trim(),
      anonymousId: anonymousId.trim(),
      traits: browser ? splitCommaList(traits) : [],
      accounts: accounts && !browser,
    };
    const next = { name: name.trim(), type: prefix.trim(), writeKey, rate: Number(rate || 0) };
    await callWrite(Hooks.method.put, { workspace, hook: next, actor: who.actor() });
    void refreshAll();
    navigate({ page: "hooks", at: next.name });
  };
  const start = prefix.trim().replace(/\.+$/, "") || name.trim() || "shop";
  return (
    <ConfirmDialog
      title={hook ? `Edit ${hook.name}` : "New Segment write key"}
      verb={hook ? "Save" : "Create"}
      wide
      needs={[...who.needs, ...unmetNameRequirements(name, taken)]}
      close={close}
      act={submit}
      done={`Write key ${name.trim()} saved`}
    >
      {who.fields}
      {!hook && <NameField name={name} set={setName} taken={taken} />}
      <div className={style.address}>
        {!hook && <ChoiceGroup label="Where the key is used" value={kind} options={writeKeyKinds} choose={setKind} />}
        <MutedText>
          {browser
            ? "This key is public. It works on the workspace’s allowed origins, and cannot change addresses or consent."
            : "Keep this key secret. It can set any attribute, including addresses and opt-outs."}
        </MutedText>
      </div>
      <div className={style.pair}>
        <TextField
          label="Signal type prefix"
          placeholder={start}
          hint={`“Order Completed” becomes ${start}.Order_Completed`}
          {...bindInput(prefix, setPrefix)}
        />
        <TextField
          label="Signals per second, per node"
          type="number"
          min={0}
          step="any"
          placeholder={browser ? "1000" : "10000"}
          {...bindInput(rate, setRate)}
        />
      </div>
      <div className={style.pair}>
        <TextField label="Identifier for userId" placeholder="user_id" {...bindInput(userId, setUserId)} />
        <TextField
          label="Identifier for anonymousId"
          placeholder="anonymous_id"
          {...bindInput(anonymousId, setAnonymousId)}
        />
      </div>
      {!browser && <GroupAccountsField checked={accounts} set={setAccounts} />}
      {browser && (
        <TextField
          label="Traits that become attributes"
          placeholder="first_name, plan"
          hint="Separate them with commas. Anyone can set these for any customer."
          {...bindInput(traits, setTraits)}
        />
      )}
    </ConfirmDialog>
  );
}
