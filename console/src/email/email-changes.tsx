// The emails that publishing or restoring a version of a journey changes.
import { type EmailChange, useRead } from "../api";
import { Templates } from "../api/messaging/templates";
import { Icon, MutedText } from "../components";
import { parseTemplate, printTemplate } from "./draft";
import style from "./review.module.css";
import { useOtherSenders } from "./use-senders";

/** Says in sentences how a template's text changes. */
export function describeEmailChange({ before, after }: Pick<EmailChange, "before" | "after">): string {
  const [old, next] = [parseTemplate(before), parseTemplate(after)];
  if (before === "") return `The email “${next.subject}” is new.`;
  if (old.subject === next.subject) return `The content of the email “${next.subject}” changes.`;

  const hasSameContent = printTemplate({ ...old, subject: next.subject }) === printTemplate(next);
  return `The subject “${old.subject}” becomes “${next.subject}”${hasSameContent ? "" : ", and the email’s content changes"}.`;
}

interface EmailChangesProps {
  workspace: string;
  journey: string;
  changes: readonly EmailChange[];
}

function EmailChangeItem({ workspace, journey, change }: Omit<EmailChangesProps, "changes"> & { change: EmailChange }) {
  const read = useRead(Templates.method.list, { workspace, name: change.template, usage: true }, { every: false });
  const others = useOtherSenders(workspace, read.data?.templates[0], journey);
  return (
    <li>
      <Icon name="email" size={14} /> {describeEmailChange(change)}
      {others && (
        <p>
          <Icon name="warning" size={14} /> This email is shared with {others}, and changes there at once.
        </p>
      )}
      {change.replacesNewer && (
        <p>
          <Icon name="warning" size={14} /> {change.savedBy || "Someone"} saved this email after the draft’s edit began.{" "}
          <MutedText>Their text is replaced, and stays in the template’s history.</MutedText>
        </p>
      )}
    </li>
  );
}

export const EmailChanges = ({ changes, ...shared }: EmailChangesProps) =>
  changes.length > 0 && (
    <ul className={style.changes} aria-label="Changed emails">
      {changes.map((change) => (
        <EmailChangeItem key={change.template} {...shared} change={change} />
      ))}
    </ul>
  );
