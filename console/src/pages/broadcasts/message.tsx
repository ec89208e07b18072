// The second step of a new broadcast: its own email or a template, and the preview of either.
import { useState } from "react";
import { Link, useRoute } from "../../routing";
import { call, Customers, toApiError, useApiQuery, useRead } from "../../api";
import { listMembers } from "../../api/audiences/audiences";
import type { Identifier } from "../../api/generated/sojourn/v1/types_pb";
import { Suppressions } from "../../api/messaging/suppressions";
import { Templates } from "../../api/messaging/templates";
import {
  Button,
  Checkbox,
  ConfirmDialog,
  Dialog,
  DialogForm,
  ErrorBox,
  IconButton,
  MutedText,
  Panel,
  ReadResult,
  SelectField,
  TextField,
  useWrite,
} from "../../components";
import { newEmailText } from "../../email/new-email";
import { EmailReview } from "../../email/review";
import { humaniseId } from "../../format/states";
import { useWorkspace } from "../../api/workspaces/workspaces";
import style from "./broadcasts.module.css";
import { type BroadcastChoices, withSubject } from "./choices";
import type { StepProps } from "./steps";
import { SubjectFields } from "./subject-test-fields";
import { followTemplateSubject, subjectsOf } from "./subjects";
import { WebVersionCheckbox } from "./web-version";

function SubjectField({ content, choose }: StepProps) {
  return (
    <TextField
      spellCheck
      label="New subject (optional)"
      hint="Replaces the email’s subject in this broadcast only."
      value={content.subject}
      onChange={({ target }) => choose({ subject: target.value.trimStart() || undefined })}
    />
  );
}

function MessageOptions({ content, choose }: StepProps) {
  const sites = useWorkspace(useRoute().workspace).data?.workspace?.utmSites ?? [];
  const purpose =
    sites.length > 0
      ? `Links to ${sites.join(", ")} get tags anyway. This adds them to all other links.`
      : "Your website’s analytics then credit visits to this broadcast.";
  return (
    <>
      <Checkbox
        label="Add UTM tags to links"
        hint={`${purpose} Tags can break signed download or login links.`}
        checked={content.utmTags}
        onChange={({ target }) => choose({ utmTags: target.checked })}
      />
      <WebVersionCheckbox checked={content.webVersion} set={(webVersion) => choose({ webVersion })} />
    </>
  );
}

/** The buttons beside the editor of a broadcast's own email. */
export function InlineEmailActions(props: StepProps) {
  const { content, choose } = props;
  const [dialog, setDialog] = useState<"options" | "discard">();
  const close = () => setDialog(undefined);
  return (
    <>
      <Button onClick={() => setDialog("options")}>Options…</Button>
      <IconButton icon="trash" label="Discard this email…" onClick={() => setDialog("discard")} />
      {dialog === "options" && (
        <Dialog title="Options" close={close}>
          <DialogForm
            onSubmit={(event) => {
              event.preventDefault();
              close();
            }}
            buttons={
              <Button type="submit" look="primary">
                Done
              </Button>
            }
          >
            <MessageOptions {...props} />
          </DialogForm>
        </Dialog>
      )}
      {dialog === "discard" && (
        <ConfirmDialog
          danger
          title="Discard this email"
          verb="Discard email"
          close={close}
          act={async () => choose({ email: "", subject: undefined, subjectTest: undefined })}
          done="Email discarded"
        >
          <p>
            {content.subjectTest && "Its subject test is discarded too. "}You can then write another one, or choose a
            template.
          </p>
        </ConfirmDialog>
      )}
    </>
  );
}

/** The step until the broadcast has an email of its own, which opens in the editor. */
export function MessageStep(props: StepProps) {
  const { workspace, content, choose } = props;
  const { template } = content;
  const read = useRead(Templates.method.list, { workspace });
  const all = read.data?.templates ?? [];
  const templates = all.filter(({ isLayout, language }) => !isLayout && !language);
  const isTranslated = all.some(({ name }) => name.startsWith(`${template}.`));

  const start = useWrite(async (from: string | undefined) => {
    const copied = from && (await call(Templates.method.list, { workspace, name: from })).templates[0]?.text;
    const email = withSubject(copied || (await newEmailText(workspace)), subjectsOf(content)[0] ?? "");
    choose({ email, template: undefined, subject: undefined });
  }, toApiError);
  const subjectOf = (wanted: string) => all.find(({ name }) => name === wanted)?.subject ?? "";
  const chooseTemplate = (name: string) =>
    choose({ ...followTemplateSubject(content, subjectOf(template), subjectOf(name)), template: name });

  return (
    <Panel title="What do they get?">
      <ReadResult read={read} lines={2}>
        {() => (
          <div className={style.stack}>
            <div className={style.buttons}>
              <Button look={template === "" ? "primary" : "plain"} onClick={() => start.run(undefined)}>
                Write an email
              </Button>
              <MutedText>or send one of your templates</MutedText>
            </div>
            <div className={style.pair}>
              <SelectField label="Template" value={template} onChange={({ target }) => chooseTemplate(target.value)}>
                <option value="" disabled>
                  {templates.length > 0 ? "Choose a template" : "No templates yet"}
                </option>
                {templates.map(({ name }) => (
                  <option key={name} value={name}>
                    {humaniseId(name)}
                  </option>
                ))}
              </SelectField>
              {template !== "" && !content.subjectTest && <SubjectField {...props} />}
            </div>
            {template !== "" && content.subjectTest && <SubjectFields {...props} />}
            {template !== "" && (
              <>
                <p className={style.buttons}>
                  {!isTranslated && (
                    <Button small onClick={() => start.run(template)}>
                      Edit for this broadcast only
                    </Button>
                  )}
                  <Link to={{ page: "template", name: template }}>Edit the template or send a test</Link>
                </p>
                <MessageOptions {...props} />
              </>
            )}
            {start.error && <ErrorBox error={start.error} />}
          </div>
        )}
      </ReadResult>
    </Panel>
  );
}

const PREVIEW_CANDIDATES = 20;

async function listPreviewCandidates(workspace: string, { audience, tag }: BroadcastChoices, signal: AbortSignal) {
  if (audience !== "") return (await listMembers(workspace, audience, { most: PREVIEW_CANDIDATES, signal })).items;
  if (tag === "") {
    const request = { workspace, search: "@", pageSize: PREVIEW_CANDIDATES };
    return (await call(Customers.method.list, request, signal)).customers;
  }

  // A search also matches parts of tags.
  const { customers } = await call(Customers.method.list, { workspace, search: `tags=${tag}` }, signal);
  return customers.filter(({ tags }) => tags.some((one) => one.toLowerCase() === tag.toLowerCase()));
}

/** Asks the server whether the customer would be sent an email on the topic, which may be empty. */
async function canReceiveEmail(workspace: string, customer: Identifier, topic: string, signal: AbortSignal) {
  const { broadcastCheck } = await call(Customers.method.get, { workspace, customer }, signal);
  if (!broadcastCheck?.receives) return false;
  if (topic === "") return true;

  const { topics } = await call(Suppressions.method.getTopics, { workspace, customer }, signal);
  return topics.some((choice) => choice.topic === topic && choice.subscribed);
}

/** A member who would get the email, if there is one among the first few. */
async function findSampleRecipient(workspace: string, content: BroadcastChoices, signal: AbortSignal) {
  const candidates = await listPreviewCandidates(workspace, content, signal);
  // The list already shows opt-outs, which saves a request for each.
  const subscribed = candidates.filter(({ consent }) => consent?.unsubscribedAt === undefined);
  for (const { identifiers } of subscribed.slice(0, PREVIEW_CANDIDATES)) {
    const [customer] = identifiers;
    if (customer && (await canReceiveEmail(workspace, customer, content.topic, signal))) return customer;
  }
  return undefined;
}

/** The email as one of the members would get it, or else a sample customer. */
export function MessagePreview({ workspace, content }: Omit<StepProps, "choose">) {
  const { audience, tag, topic, template, email, webVersion } = content;
  const sample = useApiQuery(
    ["broadcast sample", workspace, audience, tag, topic],
    async (signal) => ({ customer: await findSampleRecipient(workspace, content, signal) }),
    { every: false },
  );
  // Showing a member who is left out would suggest that they get the email.
  const reachesAllMembers = content.resendOf === "" && content.exclude.length === 0 && content.excludeBuyersDays === 0;
  const customer = reachesAllMembers ? sample.data?.customer : undefined;
  const isKnown = !!(sample.data ?? sample.error);
  return (
    <Panel title="Preview" beside={isKnown && <MutedText>For {customer?.value ?? "a sample customer"}</MutedText>}>
      {isKnown && (
        <EmailReview
          request={{ workspace, name: template, text: email, customer, webVersionLink: webVersion }}
          subject={subjectsOf(content)[0] || undefined}
        />
      )}
    </Panel>
  );
}
