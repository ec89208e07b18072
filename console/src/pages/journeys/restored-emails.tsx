// What becomes of a journey's emails when an earlier version is made live again.
import { type EmailChange, type GetJourneyResponse, useRead } from "../../api";
import { Templates } from "../../api/messaging/templates";
import { EmailChanges } from "../../email/email-changes";

interface RestoredEmailsProps {
  workspace: string;
  source: GetJourneyResponse;
  changes: readonly EmailChange[];
}

export default function RestoredEmails({
  workspace,
  source: { journey, version, text },
  changes,
}: RestoredEmailsProps) {
  const templates = useRead(Templates.method.list, { workspace }, { every: false }).data?.templates ?? [];
  const publishedAt = journey?.versions.find((one) => one.version === version)?.publishedAt ?? 0n;
  const isRollback = version < (journey?.liveVersion ?? 0);
  const words = new Set(text.split(/[^\w.-]+/));
  const corrected = templates.filter(
    ({ name, savedAt, isLayout }) =>
      !isLayout && words.has(name) && savedAt > publishedAt && changes.every(({ template }) => template !== name),
  );
  if (changes.length + corrected.length === 0) return null;

  return (
    <section>
      <h3>Emails</h3>
      {changes.length > 0 && (
        <p>
          The emails of version {version} are restored
          {isRollback && ", also for customers on later versions and emails that are waiting"}.
        </p>
      )}
      <EmailChanges workspace={workspace} journey={journey?.name ?? ""} changes={changes} />
      {corrected.map(({ name, subject }) => (
        <p key={name}>
          The email “{subject}” was saved after version {version} was published, and keeps its current text.
        </p>
      ))}
    </section>
  );
}
