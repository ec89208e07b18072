// Records consent for a list whose members gave it somewhere else.
import { useState } from "react";
import { useAudienceOptions } from "../api/audiences/audience-list";
import { useTagCounts } from "../api/customers/tags";
import { type CustomerGroup, recordConsent, useConsentTotals } from "../api/messaging/consent";
import { Checkbox, ConfirmDialog, MutedText, ReadResult, SelectField, useActorFields } from "../components";
import { pluralise } from "../format/numbers";

const formatPeopleCount = (count: bigint) => pluralise(count, "person", "people");

const GroupOption = ({ group, label }: { group: CustomerGroup; label: string }) => (
  <option value={JSON.stringify(group)}>{label}</option>
);

export function RecordConsentDialog({ workspace, close }: { workspace: string; close: () => void }) {
  const who = useActorFields({ why: false, signed: true });
  const tags = useTagCounts(workspace).data ?? [];
  const audiences = useAudienceOptions(workspace);
  const [group, setGroup] = useState<CustomerGroup>();
  const [isConfirmed, setConfirmed] = useState(false);
  const totals = useConsentTotals(workspace, group ?? {}, group !== undefined);
  const count = group && totals.data?.neverAsked;
  return (
    <ConfirmDialog
      title="Record consent for a list"
      verb={count ? `Subscribe ${formatPeopleCount(count)}` : "Subscribe"}
      ready={Boolean(count) && isConfirmed}
      needs={who.needs}
      close={close}
      act={async () => group && recordConsent(workspace, group, who.actor())}
      done="Consent recorded"
    >
      <p>Use this for people who agreed somewhere else, such as in your previous email tool.</p>
      <SelectField
        data-first
        label="List"
        value={group ? JSON.stringify(group) : ""}
        onChange={({ target }) => {
          setGroup(JSON.parse(target.value) as CustomerGroup);
          setConfirmed(false);
        }}
      >
        <option value="" disabled>
          Choose a list
        </option>
        {tags.length > 0 && (
          <optgroup label="Tags">
            {tags.map(({ tag }) => (
              <GroupOption key={tag} group={{ tag }} label={tag} />
            ))}
          </optgroup>
        )}
        {audiences.length > 0 && (
          <optgroup label="Audiences">
            {audiences.map(([audience, title]) => (
              <GroupOption key={audience} group={{ audience }} label={title} />
            ))}
          </optgroup>
        )}
        <GroupOption group={{}} label="All customers" />
      </SelectField>
      {group && (
        <ReadResult read={totals} lines={1}>
          {({ neverAsked }) => (
            <p role="status">
              {neverAsked === 0n
                ? "Everyone on this list has already been asked, or cannot be emailed."
                : `This subscribes ${formatPeopleCount(neverAsked)} who ${neverAsked === 1n ? "was" : "were"} never asked.`}
            </p>
          )}
        </ReadResult>
      )}
      <MutedText>Opt-outs and unconfirmed sign-ups stay as they are, and no journey starts.</MutedText>
      <Checkbox
        label="Everyone on this list agreed to get these messages"
        hint="Your name is recorded as the evidence."
        checked={isConfirmed}
        onChange={({ target }) => setConfirmed(target.checked)}
      />
      {who.fields}
    </ConfirmDialog>
  );
}
