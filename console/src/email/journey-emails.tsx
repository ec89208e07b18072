// All the emails of a journey, for the reviews before publishing and enrolling.
import { useState } from "react";
import { call, Journeys, toApiError, useApiQuery, useRead } from "../api";
import { PreviewTemplateResponse_ExampleGap as ExampleGap, Templates } from "../api/messaging/templates";
import { MutedText, ReadResult } from "../components";
import { EmailView } from "../components/email/email";
import { parsePlainValue, type Value } from "../document";
import { isComputed, type JourneyEmail, journeyEmails } from "../document/emails";
import { emailWithSamples, fillWithSamples } from "../document/samples";
import { pluralise } from "../format/numbers";
import { templateTitle } from "./language";
import { PreviewSource } from "./preview-source";
import { EmailFailure, EmailWarnings } from "./review";
import style from "./review.module.css";
import { type ReviewedEmail, reviewEmail } from "./reviewed-email";
import { fieldsShownIn } from "./value-sources";

/** The texts of templates that are not saved yet, by name. */
type UnsavedTemplates = Readonly<Record<string, string>>;

/** What is known about a journey's emails besides their actions. */
interface ReviewContext {
  workspace: string;
  unsaved: UnsavedTemplates;
  journeyText: string;
  /** Whether the latest real signals supply the values. */
  useExamples: boolean;
}

const UNSUBSCRIBE_LINK = "(unsubscribe:)";

/** An email that is written in the journey. The server checks it as if it were a template. */
async function reviewInlineEmail(workspace: string, { subject, text, html }: JourneyEmail, signal?: AbortSignal) {
  const own = emailWithSamples({ subject, preheader: "", text: text || undefined, html: html || undefined });
  const body = own.html ?? own.text?.replaceAll(UNSUBSCRIBE_LINK, `[link]${UNSUBSCRIBE_LINK}`) ?? "";
  const request = { workspace, text: `Subject: ${own.subject.replaceAll("\n", " ") || "None"}\n\n${body}` };
  const { email, warnings, contentWarnings } = await call(Templates.method.preview, request, signal);

  const shownText = own.text?.replaceAll(UNSUBSCRIBE_LINK, `(${email?.unsubscribeUrl || "the reader’s link"})`);
  // The other warnings assume marketing email, and would ask a note to a colleague for an unsubscribe link.
  const isMarketing = body.includes("unsubscribe:");
  return {
    email: { ...own, text: shownText, from: email?.from ?? "", to: "", replyTo: "" },
    error: "",
    warnings: isMarketing ? [...contentWarnings, ...warnings] : contentWarnings,
    sources: { examples: [], exampleGap: ExampleGap.UNSPECIFIED, invented: fieldsShownIn(subject + text + html) },
  };
}

async function reviewAction(
  { workspace, unsaved, journeyText, useExamples }: ReviewContext,
  action: JourneyEmail,
  signal?: AbortSignal,
): Promise<ReviewedEmail> {
  const { template: name, subject, vars } = action;
  if (name === "") return reviewInlineEmail(workspace, action, signal);
  if (isComputed(name))
    return { error: "", warnings: ["its template is chosen for each customer, so it cannot be shown here"] };

  const text = Object.hasOwn(unsaved, name) ? unsaved[name] : undefined;
  try {
    const request = { workspace, name, text, vars: JSON.stringify(vars), journeyText, useExamples };
    const { email, ...rest } = await reviewEmail(request, signal);
    // The server previews every template as marketing email.
    const warnings = rest.warnings.filter((warning) => !(action.isForStaff && warning.includes("(unsubscribe:)")));
    return { ...rest, warnings, email: email && subject ? { ...email, subject: fillWithSamples(subject) } : email };
  } catch (error) {
    if (toApiError(error).cause !== "not_found") throw error;
    return { error: "its template has not been saved", warnings: [] };
  }
}

type ListedEmail = ReviewedEmail & { key: string; title: string };

async function reviewJourneyEmails(context: ReviewContext, actions: readonly JourneyEmail[], signal?: AbortSignal) {
  const all: ListedEmail[] = [];
  for (const action of actions) {
    // One at a time, because the server renders only a few previews at once.
    // oxlint-disable-next-line no-await-in-loop
    const reviewed = await reviewAction(context, action, signal);
    const title = reviewed.email?.subject ?? templateTitle(fillWithSamples(action.template));
    all.push({ ...reviewed, key: JSON.stringify(action), title: title || "No subject" });
  }
  return all;
}

/** Reviews the emails of a journey, as `JourneyEmails` does. */
export function reviewEmailsOf(workspace: string, journeyText: string, unsaved: UnsavedTemplates = {}) {
  const actions = journeyEmails(parsePlainValue(journeyText) ?? null, {});
  return reviewJourneyEmails({ workspace, unsaved, journeyText, useExamples: true }, actions);
}

function EmailList({ emails }: { emails: readonly ListedEmail[] }) {
  const [chosen, choose] = useState(0);
  const shown = emails[chosen] ?? emails[0];
  if (!shown) return null;

  const isShared = (warning: string) => emails.every(({ warnings }) => warnings.includes(warning));
  return (
    <>
      <EmailWarnings warnings={shown.warnings.filter(isShared)} />
      {emails.length === 1 ? (
        <EmailFailure error={shown.error} />
      ) : (
        <ul className={style.emails}>
          {emails.map(({ key, title, email, error, warnings }, index) => (
            <li key={key}>
              <button type="button" aria-pressed={key === shown.key} onClick={() => choose(index)}>
                <b>{title}</b> <MutedText>{email?.from}</MutedText>
              </button>
              <EmailFailure error={error} />
              <EmailWarnings warnings={warnings.filter((warning) => !isShared(warning))} />
            </li>
          ))}
        </ul>
      )}
      <PreviewSource sources={shown.sources} />
      {shown.email && <EmailView email={shown.email} />}
    </>
  );
}

interface JourneyEmailsProps {
  workspace: string;
  /** The journey's definition. */
  text: string;
  /** The ready-made emails that publishing saves. */
  unsaved?: UnsavedTemplates;
  /** The draft's edits, which take the place of saved templates. */
  edited?: UnsavedTemplates;
  /** The data of the signal that starts the journey, as JSON. Without it, the latest real signal is shown. */
  entryData?: string;
}

export function JourneyEmails({ workspace, text, unsaved = {}, edited, entryData }: JourneyEmailsProps) {
  const actions = journeyEmails(parsePlainValue(text) ?? null, JSON.parse(entryData ?? "{}") as Value);
  const context = {
    workspace,
    unsaved: { ...unsaved, ...edited },
    journeyText: text,
    useExamples: entryData === undefined,
  };
  const read = useApiQuery(
    ["journey emails", workspace, text, entryData, context.unsaved],
    (signal) => reviewJourneyEmails(context, actions, signal),
    { every: false, keep: 3 },
  );
  if (actions.length === 0) return null;

  const unsavedCount = Object.keys(unsaved).length;
  return (
    <div className={`${style.review} ${style.journey}`}>
      <div>
        <h3>{pluralise(actions.length, "email")}</h3>
        <MutedText>
          Shown for a sample customer.
          {unsavedCount > 0 &&
            ` Publishing saves ${pluralise(unsavedCount, "ready-made email")} that you have not edited.`}
        </MutedText>
      </div>
      <ReadResult read={read} lines={4}>
        {(emails) => <EmailList emails={emails} />}
      </ReadResult>
    </div>
  );
}

/** The emails of a journey's live version, for people who are enrolled rather than started by a signal. */
export function LiveJourneyEmails({
  workspace,
  journey,
  entryData = "{}",
}: {
  workspace: string;
  journey: string;
  entryData?: string;
}) {
  const live = useRead(Journeys.method.get, { workspace, journey }, { every: false }).data;
  return live && <JourneyEmails workspace={workspace} text={live.text} entryData={entryData} />;
}
