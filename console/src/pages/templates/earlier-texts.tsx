// The versions of journeys that keep an earlier text of a template, and the deliberate step that corrects them.
import { callWrite, refreshAll } from "../../api";
import { type Template, Templates } from "../../api/messaging/templates";
import { Button, ConfirmDialog, Notice, useActorFields } from "../../components";
import { OperationError, clientSideError } from "../../format/api-error";
import { formatList } from "../../format/numbers";
import { journeyTitle } from "../../format/states";

/** Names the versions with an earlier text. With `inUse`, only those that customers are in or can enter. */
export const listEarlierTextVersions = ({ usedBy }: Template, { inUse = false } = {}) =>
  usedBy.flatMap(({ journey, title, versions, earlierTextVersions }) =>
    earlierTextVersions
      .filter((version) => !inUse || versions.includes(version))
      .map((version) => `version ${version} of ${journeyTitle({ name: journey, title })}`),
  );

export function EarlierTextNotice({ saved, correct }: { saved: Template; correct: () => void }) {
  const versions = listEarlierTextVersions(saved, { inUse: true });
  if (versions.length === 0) return null;
  return (
    <Notice tone="warn">
      Customers in {formatList(versions)} still get an earlier text. Saving here changes it for them too.{" "}
      <Button small needs="journeys.publish" onClick={correct}>
        Use in every version…
      </Button>
    </Notice>
  );
}

export function UseInEveryVersionDialog({
  workspace,
  saved,
  close,
}: {
  workspace: string;
  saved: Template;
  close: () => void;
}) {
  const who = useActorFields({ why: false });
  const submit = async () => {
    const request = {
      workspace,
      name: saved.name,
      text: saved.text,
      expectedRevision: saved.revision,
      actor: who.actor(),
    };
    const response = await callWrite(Templates.method.put, request);
    await refreshAll();
    if (!response.saved) {
      throw new OperationError(clientSideError("Someone has just changed this email", "Check it, and try again."));
    }
  };
  return (
    <ConfirmDialog
      title="Use this text in every version"
      verb="Use in every version"
      needs={who.needs}
      close={close}
      act={submit}
      done="Every version now sends this text"
    >
      <p>
        The saved text replaces the earlier one in {formatList(listEarlierTextVersions(saved))}, including emails that
        are already waiting. A rollback will no longer restore the earlier text.
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}
