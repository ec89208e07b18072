// The server's rendering of a template for a chosen customer, and test sends.
import { use, useId, useState } from "react";
import { type Identifier, Link } from "../routing";
import { Button, ConfirmDialog, Notice, Panel, MutedText, ReadResult, TextField, ErrorBox } from "../components";
import { EmailView } from "../components/email/email";
import { emailWithSamples } from "../document/samples";
import { formatList } from "../format/numbers";
import { toSentence } from "../format/states";
import { OperationError, fieldErrors } from "../format/api-error";
import {
  call,
  callWrite,
  collectPages,
  ExecutionOrder,
  Executions,
  getCustomer,
  parseIdentifier,
  queryKeyOf,
  matchingIdentifier,
  refreshAll,
  toApiError,
  useApiQuery,
  useCustomerSearch,
  useDebounced,
} from "../api";
import { type SendTestEmailResponse, Templates } from "../api/messaging/templates";
import { withBodyLineNumber } from "./draft";
import { splitVariantName } from "./language";
import style from "./email.module.css";
import { PreviewSource } from "./preview-source";
import { EmailWarnings } from "./review";
import type { PreviewRequest } from "./reviewed-email";
import { SendingJourneyContext } from "./sending-journey";
import { useJourneys } from "./use-journeys";
import { lacksOnlySamples } from "./value-sources";

/** Long enough for a slow SMTP server. */
const SEND_TIMEOUT_MS = 60_000;
/** Layouts that earlier releases stored may have this in their footer. */
const LEGACY_FOOTER_PLACEHOLDER = "Your postal address";
const LAST_RECIPIENT_KEY = "test recipient";

export function SendTestDialog({
  preview,
  messageClass,
  sent,
  close,
}: {
  messageClass?: string;
  preview: PreviewRequest;
  sent: (response: SendTestEmailResponse) => void;
  close: () => void;
}) {
  const [to, setTo] = useState(() => sessionStorage.getItem(LAST_RECIPIENT_KEY) ?? "");
  const send = async () => {
    sessionStorage.setItem(LAST_RECIPIENT_KEY, to.trim());
    try {
      sent(
        await callWrite(Templates.method.sendTest, { preview, to: to.trim(), class: messageClass }, SEND_TIMEOUT_MS),
      );
      void refreshAll();
    } catch (error) {
      // Unlike other changes, a test email has no ID that would make repeating it harmless.
      if (error instanceof OperationError && error.apiError.unknown)
        throw new OperationError({
          ...error.apiError,
          advice: "The server didn't respond in time. Trying again may send a second test email.",
        });
      throw error;
    }
  };
  return (
    <ConfirmDialog
      title="Send a test email"
      verb="Send test email"
      needs={to.trim() === "" ? ["a recipient"] : []}
      close={close}
      act={send}
      done="Test email sent"
    >
      <TextField
        label="Send to"
        type="email"
        placeholder="you@example.com"
        data-first
        value={to}
        onChange={({ target }) => setTo(target.value)}
      />
      <p>
        Sends the preview, including unsaved changes, to this address only. Nothing is sent to the customer or added to
        their timeline. It includes any real data that the preview shows.
      </p>
    </ConfirmDialog>
  );
}

const formatIdentifier = ({ name, value }: Identifier) => (name === "email" ? value : `${name}=${value}`);

/** The latest record of a journey that sends the template. */
function useLatestRecordForTemplate(workspace: string, template: string) {
  const journeys = useJourneys(workspace).filter(({ templates }) => templates.includes(template));
  const filter = { journeys: journeys.map(({ name }) => name) };
  const request = { workspace, filter, order: ExecutionOrder.STARTED, descending: true, partial: true, pageSize: 1 };
  // Pages are empty until the server has indexed the executions.
  const read = (signal?: AbortSignal) =>
    collectPages(1, async (pageToken) => {
      const page = await call(Executions.method.list, { ...request, pageToken }, signal);
      return { items: page.executions, next: page.nextPageToken };
    });
  const options = { when: journeys.length > 0, every: false } as const;
  return useApiQuery(queryKeyOf(Executions.method.list, request), read, options).data?.items[0];
}

function CustomerField({
  workspace,
  value,
  error,
  set,
}: {
  workspace: string;
  value: string;
  error?: string;
  set: (value: string) => void;
}) {
  const list = useId();
  const suggestions = (useCustomerSearch(workspace, value).data?.customers ?? []).flatMap(
    (found) => matchingIdentifier(found, value) ?? [],
  );
  return (
    <>
      <TextField
        label="Preview as"
        placeholder="Sample customer"
        hint="Email address, or name=value"
        list={list}
        value={value}
        error={error}
        onChange={({ target }) => set(target.value)}
      />
      <datalist id={list}>
        {[...new Set(suggestions.map(formatIdentifier))].map((text) => (
          <option key={text} value={text} />
        ))}
      </datalist>
    </>
  );
}

/** A sample value as it was typed: JSON if it is valid JSON, and otherwise text. */
function parseSampleValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Renders a preview. Without a customer, `samples` fill in for the variables that have no real or entered value. */
async function previewWithSamples(first: PreviewRequest, samples: object, signal: AbortSignal) {
  const response = await call(Templates.method.preview, first, signal);
  const entered = JSON.parse(first.vars ?? "{}") as object;
  const needed = Object.entries(first.customer ? {} : samples).filter(
    ([name]) => !response.providedVars.includes(name) && !Object.hasOwn(entered, name),
  );
  if (needed.length === 0) return { request: first, sampled: [], ...response };

  const request = { ...first, vars: JSON.stringify({ ...Object.fromEntries(needed), ...entered }) };
  const sampled = needed.map(([name]) => `vars.${name}`);
  return { request, sampled, ...(await call(Templates.method.preview, request, signal)) };
}

interface TemplatePreviewProps {
  workspace: string;
  name: string;
  text: string;
  /** The form already shows what is wrong with the text. */
  explained: boolean;
  /** Made-up variables for the sample customer, unless there are real or entered ones. */
  sampleVariables?: object;
  /** The message class whose relay carries a test email. */
  messageClass?: string;
  webVersionLink?: boolean;
}

export function TemplatePreview({
  workspace,
  name: variant,
  text,
  explained,
  sampleVariables,
  messageClass,
  webVersionLink,
}: TemplatePreviewProps) {
  const [template, language] = splitVariantName(variant);
  const [customer, setCustomer] = useState("");
  const [samples, setSamples] = useState<Record<string, string>>({});
  const [testing, setTesting] = useState(false);
  const [sent, setSent] = useState<SendTestEmailResponse>();
  const variables = [...new Set(text.match(/(?<=\bvars\.)[A-Za-z_]\w*/g))];
  if (/\{[{%][^}]*(?<!\|\s*)\bround\b/.test(text) && !variables.includes("round")) variables.push("round");
  const given = Object.entries(samples).filter(([name, value]) => variables.includes(name) && value.trim() !== "");
  const entered = Object.fromEntries(given.map(([name, value]) => [name, parseSampleValue(value.trim())]));
  const vars = JSON.stringify(entered);
  const draftFor = use(SendingJourneyContext);
  const useExamples = messageClass !== "broadcast";
  const recent = useLatestRecordForTemplate(workspace, template);
  const recentCustomer = recent?.customer && formatIdentifier(recent.customer);
  const journey = customer.trim() === recentCustomer ? recent?.journey : "";
  const current = JSON.stringify([text, customer.trim(), vars, journey, sampleVariables ?? {}]);
  const settled = useDebounced(current, 300);
  const read = useApiQuery(
    ["preview", workspace, variant, settled, webVersionLink],
    async (signal) => {
      const [text, who, vars, journey, lists] = JSON.parse(settled) as [string, string, string, string, object];
      const request: PreviewRequest = { workspace, name: template, language, text, vars, useExamples, webVersionLink };
      request.journeyText = draftFor?.(text);
      try {
        // The preview needs the primary identifier, and any of them may have been typed.
        if (who !== "") request.customer = (await getCustomer(workspace, parseIdentifier(who), signal)).identifiers[0];
      } catch (error) {
        if (toApiError(error).passing) throw error;
      }
      // Whoever gets an email has an address, so the sample customer has one too.
      if (request.customer === undefined) request.attributes = JSON.stringify({ email: "sample@example.org" });
      else request.journey = journey;
      const unknownCustomer = who !== "" && request.customer === undefined;
      return { unknownCustomer, ...(await previewWithSamples(request, lists, signal)) };
    },
    { every: false, keep: 2 },
  );
  const { data } = read;
  const { errors, rest } = fieldErrors(read.error, { text: "text" });
  const error = errors.text ?? data?.error;
  // The sample customer has no attributes and is in no journey, so lacking them says nothing about real messages.
  const needsSamples = data !== undefined && !data.request.customer && lacksOnlySamples(data);
  const sources = data && { ...data, invented: [...data.sampled, ...(needsSamples ? data.missing : [])] };
  const required = data?.missing.filter((name) => name.startsWith("customer")) ?? [];
  const sendable =
    data !== undefined &&
    !error &&
    !read.error &&
    !data.unknownCustomer &&
    data.request.text === text &&
    settled === current;
  return (
    <Panel
      title="Preview"
      beside={
        <>
          {recentCustomer && customer === "" && (
            <Button small onClick={() => setCustomer(recentCustomer)}>
              Use the latest customer
            </Button>
          )}
          <Button needs="journeys.draft" small disabled={!sendable} onClick={() => setTesting(true)}>
            Send test…
          </Button>
        </>
      }
    >
      <div className={style.form}>
        <div className={style.pair}>
          <CustomerField
            workspace={workspace}
            value={customer}
            set={setCustomer}
            error={data?.unknownCustomer ? "Customer not found. Showing the sample customer." : undefined}
          />
          {variables.map((name) => (
            <TextField
              key={name}
              label={`Sample ${name.replaceAll("_", " ")}`}
              placeholder={data?.providedVars.includes(name) ? "From the journey" : undefined}
              value={Object.hasOwn(samples, name) ? samples[name] : ""}
              onChange={({ target }) => setSamples({ ...samples, [name]: target.value })}
            />
          ))}
        </div>
        {sent && (
          <Notice tone="good">
            Test email sent to {sent.email?.to}.{" "}
            {sent.inboxId === "" ? (
              sent.reply && `The provider replied: ${sent.reply}`
            ) : (
              <Link to={{ page: "inbox", at: sent.inboxId }}>Open it under Test emails</Link>
            )}
          </Notice>
        )}
        <PreviewSource sources={sources} />
        {needsSamples && (
          <MutedText>
            To send a test, {required.length === 0 && "enter samples or "}preview as a real customer.
            {required.length > 0 &&
              ` Add a default for ${formatList(required)} if some customers have no value, or they will not get this email.`}
          </MutedText>
        )}
        {error && !needsSamples && (
          <Notice tone="bad">
            <b>This email would fail to send.</b>{" "}
            {!explained &&
              toSentence(
                !errors.text && data?.syntaxError
                  ? withBodyLineNumber(data.syntaxError, data.request.text ?? text)
                  : error,
              )}
          </Notice>
        )}
        {data?.email?.text?.includes(LEGACY_FOOTER_PLACEHOLDER) && (
          <Notice tone="warn">The footer still says “{LEGACY_FOOTER_PLACEHOLDER}”. Replace it in the layout.</Notice>
        )}
        {data && <EmailWarnings warnings={[...data.contentWarnings, ...data.warnings]} />}
        {rest && <ErrorBox error={rest} again={read.again} />}
        {!read.error && (
          <ReadResult read={read} lines={8}>
            {({ email }) => email && <EmailView email={needsSamples ? emailWithSamples(email) : email} />}
          </ReadResult>
        )}
      </div>
      {testing && data && (
        <SendTestDialog
          preview={data.request}
          messageClass={messageClass}
          sent={setSent}
          close={() => setTesting(false)}
        />
      )}
    </Panel>
  );
}
