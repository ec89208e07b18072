// Adds addresses to the suppression list, and removes entries.
import { useState } from "react";
import { ConfirmDialog, SelectField, TextArea, TextField, useActorFields } from "../../components";
import { ReasonField } from "../../consent/reason-field";
import { formatList, pluralise, formatNumber } from "../../format/numbers";
import { OperationError, clientSideError } from "../../format/api-error";
import { callWrite, refreshAll, useRead } from "../../api";
import { describeEntry, type Suppression, SuppressionReason, Suppressions } from "../../api/messaging/suppressions";

interface DialogProps {
  workspace: string;
  close: () => void;
}

/** The limit of one request. */
const MAX_ADDRESSES_PER_REQUEST = 1_000;

export function AddAddressesDialog({ workspace, close }: DialogProps) {
  const who = useActorFields({ why: false });
  const [text, setText] = useState("");
  const [reason, setReason] = useState(SuppressionReason.MANUAL);
  const [note, setNote] = useState("");
  const [chosen, setChosen] = useState("");
  const topics = useRead(Suppressions.method.getTopics, { workspace }, { every: false }).data?.topics ?? [];
  const hasTopic = reason === SuppressionReason.UNSUBSCRIBED && topics.length > 0;
  const addresses = text
    .split(/[\n,;]/)
    .map((address) => address.trim())
    .filter((address) => address !== "");
  const tooMany = addresses.length > MAX_ADDRESSES_PER_REQUEST;
  const add = async () => {
    const suppressions = addresses.map((address) => ({
      address,
      reason,
      topic: hasTopic ? chosen : "",
      note: note.trim(),
    }));
    const { added, existing, rejected } = await callWrite(Suppressions.method.add, {
      workspace,
      suppressions,
      actor: who.actor(),
    }).finally(refreshAll);
    if (rejected.length === 0) return;
    // Leave only the rejected addresses in the form, to be corrected.
    setText(rejected.map(({ position }) => addresses[Number(position)]).join("\n"));
    const accepted =
      added + existing > 0
        ? `${pluralise(added + existing, "other address is", "other addresses are")} now on the list. `
        : "";
    throw new OperationError({
      ...clientSideError(
        `${pluralise(rejected.length, "address was", "addresses were")} not added`,
        `${accepted}Correct the ones above and try again.`,
      ),
      detail: rejected
        .slice(0, 5)
        .map(({ error }) => error)
        .join("; "),
    });
  };
  return (
    <ConfirmDialog
      title="Add to the suppression list"
      verb="Add to list"
      ready={!tooMany}
      needs={[...who.needs, ...(addresses.length === 0 ? ["an address"] : [])]}
      close={close}
      act={add}
      done="Added to the suppression list"
    >
      {who.fields}
      <TextArea
        label="Addresses"
        rows={4}
        data-first
        hint="One per line: email addresses, or phone numbers that start with +"
        error={
          tooMany ? `Add up to ${formatNumber(MAX_ADDRESSES_PER_REQUEST)} at a time, or import a file.` : undefined
        }
        value={text}
        onChange={({ target }) => setText(target.value)}
      />
      <ReasonField label="Reason" value={reason} set={setReason} />
      {hasTopic && (
        <SelectField label="Unsubscribed from" value={chosen} onChange={({ target }) => setChosen(target.value)}>
          <option value="">Everything</option>
          {topics.map(({ topic, title }) => (
            <option key={topic} value={topic}>
              {title}
            </option>
          ))}
        </SelectField>
      )}
      <TextField
        label="Note (optional)"
        maxLength={200}
        value={note}
        onChange={({ target }) => setNote(target.value)}
      />
    </ConfirmDialog>
  );
}

const removalWarnings: Partial<Record<SuppressionReason, string>> = {
  [SuppressionReason.UNSUBSCRIBED]:
    "Remove an opt-out only if the person has asked to hear from you again. A customer who is marked as unsubscribed stays unsubscribed until you resubscribe them on their page.",
  [SuppressionReason.HARD_BOUNCE]:
    "If the address bounces again, it returns to the list. Repeated bounces harm your sender reputation.",
  [SuppressionReason.COMPLAINT]:
    "This person reported your email as spam. Emailing them again can harm your sender reputation.",
};

export function RemoveEntryDialog({ workspace, entry, close }: DialogProps & { entry: Suppression }) {
  const who = useActorFields({ why: false });
  const { address, reason, at, topic } = entry;
  const all = useRead(Suppressions.method.list, { workspace, address }, { every: false }).data?.suppressions;
  const others = (all ?? []).filter((one) => one.reason !== reason || one.topic !== topic).map(describeEntry);
  const remove = async () => {
    // `notAfter` keeps an opt-out that arrived after this entry was shown.
    await callWrite(Suppressions.method.remove, {
      workspace,
      address,
      reason,
      topic,
      notAfter: at,
      actor: who.actor(),
    }).finally(refreshAll);
  };
  return (
    <ConfirmDialog
      title={`Remove ${address}?`}
      verb="Remove from list"
      danger
      needs={who.needs}
      close={close}
      act={remove}
      done={`Entry for ${address} removed`}
    >
      {all && (
        <p>
          <b>
            {others.length > 0
              ? `This address stays on the list as: ${formatList(others)}.`
              : "Journeys will be able to contact this address again."}
          </b>{" "}
          Messages that were skipped are not resent.
        </p>
      )}
      {removalWarnings[reason] && <p>{removalWarnings[reason]}</p>}
      {who.fields}
    </ConfirmDialog>
  );
}
