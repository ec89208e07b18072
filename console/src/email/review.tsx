// An email before it is sent: its warnings, sender, subject and content.
import { Icon, Notice, ReadResult } from "../components";
import { EmailView } from "../components/email/email";
import { InlineCode } from "../components/inline-code";
import { fillWithSamples } from "../document/samples";
import { toSentence } from "../format/states";
import { PreviewSource } from "./preview-source";
import style from "./review.module.css";
import { type PreviewRequest, useReviewedEmail } from "./reviewed-email";

export const EmailWarnings = ({ warnings }: { warnings: readonly string[] }) =>
  warnings.length > 0 && (
    <ul className={style.warnings}>
      {[...new Set(warnings)].map((warning) => (
        <li key={warning}>
          <Icon name="warning" size={14} />
          <span>
            <InlineCode>{toSentence(warning)}</InlineCode>
          </span>
        </li>
      ))}
    </ul>
  );

export const EmailFailure = ({ error }: { error: string }) =>
  error !== "" && (
    <Notice tone="bad">
      <b>This email would fail to send.</b> <InlineCode>{toSentence(error)}</InlineCode>
    </Notice>
  );

/** `subject` replaces the template's. */
export function EmailReview({ request, subject }: { request: PreviewRequest; subject?: string }) {
  return (
    <ReadResult read={useReviewedEmail(request)} lines={8}>
      {({ email, error, warnings, sources }) => (
        <div className={style.review}>
          <EmailFailure error={error} />
          <EmailWarnings warnings={warnings} />
          <PreviewSource sources={sources} />
          {email && <EmailView email={subject ? { ...email, subject: fillWithSamples(subject) } : email} />}
        </div>
      )}
    </ReadResult>
  );
}
