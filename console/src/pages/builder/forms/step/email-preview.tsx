// A step's email as a customer would get it, with the values of the latest real signal.
import { type ReactNode, useState } from "react";
import { Button, ErrorBox } from "../../../../components";
import { EmailFrame } from "../../../../components/email/frame";
import { isMap, textOf, valueAt } from "../../../../document";
import { isComputed } from "../../../../document/emails";
import { parseTemplate, printTemplate } from "../../../../email/draft";
import { SendTestDialog } from "../../../../email/preview";
import { PreviewSource } from "../../../../email/preview-source";
import { EmailFailure } from "../../../../email/review";
import { type PreviewRequest, SAMPLE_ATTRIBUTES, useReviewedEmail } from "../../../../email/reviewed-email";
import { draftSending } from "../../../../email/sending-journey";
import { useRoute } from "../../../../routing";
import { useForm } from "../context";
import formStyle from "../forms.module.css";
import style from "./email.module.css";
import type { StepEmailProps } from "./subject";

/** Narrow enough for the text to stay readable when it is scaled to the panel. */
const PREVIEW_WIDTH_PIXELS = 460;

function usePreviewRequest({ path, name, unsavedText }: StepEmailProps): PreviewRequest {
  const { workspace } = useRoute();
  const { value, signalData } = useForm();
  const subject = textOf(valueAt(value, [...path, "subject"]));
  const source = unsavedText ?? signalData.templates.get(name)?.[0];
  const given = valueAt(value, [...path, "with"]);
  const fixedValues = Object.entries(isMap(given) ? given : {}).filter(([, one]) => !isComputed(one));
  return {
    workspace,
    name,
    text: subject && source ? printTemplate({ ...parseTemplate(source), subject }) : unsavedText,
    journeyText: JSON.stringify(draftSending(value, path, name)),
    vars: JSON.stringify(Object.fromEntries(fixedValues)),
    attributes: SAMPLE_ATTRIBUTES,
    useExamples: true,
  };
}

/** `children` are further buttons. */
export default function EmailPreview({ children, ...email }: StepEmailProps & { children: ReactNode }) {
  const request = usePreviewRequest(email);
  const { data, error, again } = useReviewedEmail(request, { keepsPrevious: true });
  const [isTesting, setTesting] = useState(false);
  const html = data?.email?.html;
  const lacksValues = (data?.sources?.invented.length ?? 0) > 0;
  return (
    <>
      <div className={formStyle.field} role="group" aria-label="Preview">
        <div className={formStyle.label}>Preview</div>
        <div className={style.preview}>
          {html === undefined ? (
            <pre>{data?.email?.text}</pre>
          ) : (
            <EmailFrame title="Preview of the email" html={html} width={PREVIEW_WIDTH_PIXELS} />
          )}
        </div>
      </div>
      <div className={style.buttons}>
        {children}
        <Button
          needs="journeys.draft"
          disabled={!data?.email || lacksValues || data.error !== ""}
          onClick={() => setTesting(true)}
        >
          Send a test…
        </Button>
      </div>
      <PreviewSource sources={data?.sources} />
      {lacksValues && <p className={formStyle.hint}>To send a test with sample values, edit the email.</p>}
      <EmailFailure error={data?.error ?? ""} />
      {error && error.cause !== "not_found" && <ErrorBox error={error} again={again} />}
      {isTesting && <SendTestDialog preview={request} sent={() => undefined} close={() => setTesting(false)} />}
    </>
  );
}
