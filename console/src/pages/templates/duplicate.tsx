// Copies a template or layout, with all its languages.
import { useState } from "react";
import { go } from "../../routing";
import { call, change, refreshAll } from "../../api";
import { Templates } from "../../api/messaging/templates";
import { Decision, TextField, useWho } from "../../components";
import { slug } from "../../document/ids";
import { Failed, refusal } from "../../format/api-error";
import { titleOf } from "../../format/states";
import { draftNames } from "./draft";
import { splitName } from "./language";

const taken = (name: string) => new Failed(refusal(`The ID ${name} is taken`, "Choose another name."));

export function Duplicate({ workspace, name, close }: { workspace: string; name: string; close: () => void }) {
  const who = useWho({ why: false });
  const [typed, setTyped] = useState(`${titleOf(name)} copy`);
  // After a failure, trying again finishes the copy that this dialog started.
  const [started, setStarted] = useState<string>();
  const copy = typed.trim() === "" ? "" : slug(typed, "template");
  const duplicate = async () => {
    const { templates } = await call(Templates.method.list, { workspace });
    const languagesOf = (base: string) => templates.map((one) => one.name).filter((one) => splitName(one)[0] === base);
    if (started !== copy && languagesOf(copy).length > 0) throw taken(copy);
    if (draftNames(workspace).some((one) => splitName(one)[0] === copy))
      throw new Failed(refusal(`You have an unsaved draft with the ID ${copy}`, "Choose another name."));
    setStarted(copy);
    const save = async (source: string) => {
      const text = (await call(Templates.method.list, { workspace, name: source })).templates[0]?.text;
      const target = copy + source.slice(name.length);
      const { saved, template } = await change(Templates.method.put, {
        workspace,
        name: target,
        text,
        expectedRevision: 0n,
        actor: who.actor(),
      });
      if (!saved && template?.text !== text) throw taken(target);
    };
    // The default sorts first, and must exist before its variants.
    for (const source of languagesOf(name).toSorted()) await save(source);
    void refreshAll();
    go({ page: "template", name: copy });
  };
  return (
    <Decision
      title={`Duplicate ${titleOf(name)}`}
      verb="Create copy"
      needs={[...(copy === "" ? ["a name"] : []), ...who.needs]}
      close={close}
      act={duplicate}
      done={`${titleOf(copy)} created`}
    >
      <TextField
        label="Name"
        data-first
        value={typed}
        hint={`ID: ${copy || "follows the name"}`}
        onChange={({ target }) => setTyped(target.value)}
      />
      <p>The copy has the saved text, in every language. Nothing sends it yet.</p>
      {who.fields}
    </Decision>
  );
}
