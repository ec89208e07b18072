// Copies a template or layout, with all its languages.
import { useState } from "react";
import { navigate } from "../../routing";
import { call, callWrite, refreshAll, useRead } from "../../api";
import { Templates } from "../../api/messaging/templates";
import { ConfirmDialog, TextField, useActorFields, useDeveloperMode } from "../../components";
import { firstUnusedId, slugify } from "../../document/ids";
import { OperationError, clientSideError } from "../../format/api-error";
import { humaniseId } from "../../format/states";
import { draftNames } from "../../email/draft";
import { splitVariantName } from "../../email/language";

const idTakenError = (name: string) =>
  new OperationError(clientSideError(`The ID ${name} is taken`, "Choose another name."));

export function DuplicateDialog({ workspace, name, close }: { workspace: string; name: string; close: () => void }) {
  const isDeveloper = useDeveloperMode();
  const who = useActorFields({ why: false });
  const known = useRead(Templates.method.list, { workspace }, { every: false }).data?.templates ?? [];
  const taken = [name, ...known.map((one) => one.name), ...draftNames(workspace)];
  const [chosen, setTyped] = useState<string>();
  const typed = chosen ?? humaniseId(firstUnusedId(slugify(`${name} copy`, "template"), taken));
  // After a failure, trying again finishes the copy that this dialog started.
  const [started, setStarted] = useState<string>();
  const copy = typed.trim() === "" ? "" : slugify(typed, "template");
  const isRespelt = copy !== "" && humaniseId(copy).toLowerCase() !== typed.trim().toLowerCase();
  const duplicate = async () => {
    const { templates } = await call(Templates.method.list, { workspace });
    const languagesOf = (base: string) =>
      templates.map((one) => one.name).filter((one) => splitVariantName(one)[0] === base);
    if (started !== copy && languagesOf(copy).length > 0) throw idTakenError(copy);
    if (draftNames(workspace).some((one) => splitVariantName(one)[0] === copy))
      throw new OperationError(
        clientSideError(`You have an unsaved draft with the ID ${copy}`, "Choose another name."),
      );
    setStarted(copy);
    setTyped(typed);
    const save = async (source: string) => {
      const text = (await call(Templates.method.list, { workspace, name: source })).templates[0]?.text;
      const target = copy + source.slice(name.length);
      const { saved, template } = await callWrite(Templates.method.put, {
        workspace,
        name: target,
        text,
        expectedRevision: 0n,
        actor: who.actor(),
      });
      if (!saved && template?.text !== text) throw idTakenError(target);
    };
    // The default sorts first, and must exist before its variants.
    for (const source of languagesOf(name).toSorted()) await save(source);
    void refreshAll();
    navigate({ page: "template", name: copy });
  };
  return (
    <ConfirmDialog
      title={`Duplicate ${humaniseId(name)}`}
      verb="Create copy"
      needs={[...(copy === "" ? ["a name"] : []), ...who.needs]}
      close={close}
      act={duplicate}
      done={`${humaniseId(copy)} created`}
    >
      <TextField
        label="Name"
        data-first
        value={typed}
        hint={
          isDeveloper
            ? `ID: ${copy || "follows the name"}`
            : isRespelt && `A name has only Latin letters and digits, so it becomes “${humaniseId(copy)}”.`
        }
        onChange={({ target }) => setTyped(target.value)}
      />
      <p>The copy has the saved text, in every language. Nothing sends it yet.</p>
      {who.fields}
    </ConfirmDialog>
  );
}
