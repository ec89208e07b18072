// Lists of actions, and the form of each kind.
import type { ReactNode } from "react";
import { DeveloperOnly } from "../../../components";
import { Link } from "../../../routing";
import { type Path, isMap, itemPaths, textOf, humaniseId, valueAt } from "../../../document";
import {
  type ActionKind,
  actionKinds,
  isActionKind,
  isTagAction,
  actionKindOf,
  offeredActions,
} from "../../../document/actions";
import {
  customerChangeOf,
  customerChanges,
  isCustomerChange,
  newCustomerChange,
} from "../../../document/customer-changes";
import { actionLabel } from "../../../document/labels";
import { teamRecipientOf } from "../../../document/members";
import { actionResultNames, freeResultName } from "../../../document/results";
import { fillWithSamples } from "../../../document/samples";
import { SEND_SMS_OPERATION } from "../../../document/sms";
import { actionIcons } from "../../../components/drawing";
import { renameResult } from "../awaited";
import { appendAndOpenItem, setOrRemove, combineEdits } from "../edits";
import { newAction } from "../gestures";
import { changeRecordKind, isRecordKind, type RecordKind, recordKeys } from "../record-kinds";
import { splitTemplateValues } from "../signal-data/sync";
import { useForm, useValue } from "./context";
import { SetAttributeFields, UnsubscribeFields } from "./customer-changes";
import { EditEmailButton, MissingFieldsButton, usePassFields } from "./edit-email";
import { PlainMessageFields, RecipientFields, TransactionalField, useFoldedEmailFields } from "./email-fields";
import { AttachmentAndInvitationFields, CopyAndTrackingFields } from "./email-options";
import {
  ChipsField,
  Field,
  CheckboxField,
  ProblemMessages,
  AdvancedFields,
  PersonalisedText,
  DropdownField,
  TextValueField,
  checkId,
  validateSignalType,
  useProblemsAt,
} from "./fields";
import style from "./forms.module.css";
import { CommittingInput, Select } from "./input";
import { SectionItem, ListSection } from "./list";
import { SignalRecipientFields } from "./members";
import { CancelOnLeavingField } from "./moved-on";
import { AssigneeField } from "./on-demand";
import { OperationFields, operationTitle, useOperations } from "./operation";
import { KeyValueFields } from "./pairs";
import { SmsFields, newSms, sendsSms } from "./sms";
import { TopicField } from "./topic";
import { DurationField } from "./wait";

/** The path of an action's map, such as `stages[0].enter[1].email`. */
interface ActionBodyProps {
  path: Path;
}

const PERSONALISE_HINT = 'Insert values with {{ customer.name | default: "there" }}.';

function EndpointField({ path }: ActionBodyProps) {
  const { endpoints } = useForm().known;
  return (
    <DropdownField
      path={[...path, "to"]}
      label="Endpoint"
      options={endpoints.map((name) => [name, name])}
      hint={
        <Link to={{ page: "settings", part: "endpoints" }}>
          {endpoints.length === 0 ? "Add an endpoint" : "Manage endpoints"}
        </Link>
      }
    />
  );
}

function DeliveryFields({ path }: ActionBodyProps) {
  return (
    <>
      {path.at(-1) !== "email" && (
        <p className={style.hint}>
          These delivery options apply if the contact policy names this{" "}
          {path.at(-1) === "call" ? "worker" : "endpoint, or the operation sends a message"}.
        </p>
      )}
      {path.at(-1) !== "email" && <TopicField path={path} />}
      <TransactionalField path={path} />
      <CancelOnLeavingField path={path} />
    </>
  );
}

function ResultFields({ path, kind }: ActionBodyProps & { kind: ActionKind }) {
  const { value, act } = useForm();
  const [awaited] = useValue([...path, "await"]);
  const name = awaited === true ? kind : textOf(awaited);
  const result = ["email", "signal", "log"].includes(kind) || isTagAction(kind) ? "" : ` and action.${name}.result`;
  return (
    <>
      <CheckboxField path={[...path, "await"]} label="Use the result in conditions" on={freeResultName(value, kind)} />
      {awaited !== undefined && awaited !== false && (
        <div className={style.inset}>
          <Field
            path={[...path, "await"]}
            problems={[]}
            label="Result name"
            hint={`Conditions can test action.${name}.status${result}.`}
          >
            {(control) => (
              <CommittingInput
                {...control}
                code
                whole
                value={name}
                validate={(next) =>
                  actionResultNames(value).includes(next) ? "Another action has this result name." : checkId(next)
                }
                commit={(next) => act(renameResult(path, name, next))}
              />
            )}
          </Field>
        </div>
      )}
    </>
  );
}

const contentKeys = ["subject", "text", "html"];

/** `isBelowPreview`: the panel already has the subject and the button that edits the email. */
export function EmailFields({ path, isBelowPreview }: ActionBodyProps & { isBelowPreview?: boolean }) {
  const { known, act, value } = useForm();
  const [body] = useValue(path);
  const passFields = usePassFields();
  const templateValues = splitTemplateValues(value, path);
  const keyPath = (name: string) => [...path, name];
  const hasKey = (name: string) => valueAt(body, [name]) !== undefined;
  const template = textOf(valueAt(body, ["template"]));
  const subject = known.templates.find(({ name }) => name === template)?.subject;
  const { foldsAddress, foldsPlainText, showPlainText } = useFoldedEmailFields(path);
  const isFieldShown = (name: string) => (template === "" && !foldsPlainText) || hasKey(name);
  const chooseTemplate = (name: string) => {
    const dropped = (name === "" ? ["with"] : contentKeys).filter(hasKey);
    act((text) => ({
      ...combineEdits(
        setOrRemove(keyPath("template"), name || undefined),
        ...dropped.map((other) => setOrRemove(keyPath(other), undefined)),
      )(text),
      ...(name !== "" && dropped.length > 0 && { notice: "The template replaces your message. Press Ctrl Z to undo." }),
    }));
    if (name !== "") passFields(name);
  };
  return (
    <>
      {!isBelowPreview && (
        <EditEmailButton
          path={path}
          choose={chooseTemplate}
          writePlainText={foldsPlainText ? showPlainText : undefined}
        />
      )}
      <DropdownField
        path={keyPath("template")}
        label="Template"
        options={[
          ["", foldsPlainText ? "Or choose a saved email" : "None: write the message here"],
          ...known.templates.map(({ name }) => [name, humaniseId(name)] as const),
        ]}
        choose={chooseTemplate}
        hint={
          subject === undefined ? (
            <Link to={{ page: "templates" }}>Manage templates</Link>
          ) : (
            <>
              Subject: {fillWithSamples(subject)} · <Link to={{ page: "template", name: template }}>Open template</Link>
            </>
          )
        }
      />
      <MissingFieldsButton path={path} />
      <RecipientFields path={path} foldsAddress={foldsAddress} />
      {isFieldShown("subject") && !isBelowPreview && (
        <PersonalisedText path={keyPath("subject")} label="Subject" spellCheck />
      )}
      {isFieldShown("text") && <PlainMessageFields path={path} />}
      <TopicField path={path} />
      {!isBelowPreview && <AttachmentAndInvitationFields path={path} />}
      <AdvancedFields
        path={path}
        keys={[
          "html",
          ...(templateValues.own.length > 0 ? ["with"] : []),
          "reply_to",
          "cc",
          "bcc",
          "track",
          "required",
          "only_in_stage",
          "await",
        ]}
      >
        {foldsAddress && <TextValueField path={keyPath("to")} label="To" />}
        {isFieldShown("html") && <TextValueField code path={keyPath("html")} label="HTML version" rows={4} />}
        {(template !== "" || hasKey("with")) && (
          <KeyValueFields
            path={keyPath("with")}
            label="Template values"
            noun="value"
            except={templateValues.passed.length > 0 ? templateValues.passed : undefined}
            hint="The template reads them as {{ vars.name }}."
          />
        )}
        <TextValueField path={keyPath("reply_to")} label="Reply to" />
        <CopyAndTrackingFields path={path} />
        <DeliveryFields path={path} />
        <ResultFields path={path} kind="email" />
        <DeveloperOnly>
          <TextValueField
            code
            whole
            path={keyPath("ab_test")}
            label="A/B test ID"
            hint="Each customer gets one of the consecutive emails with this ID."
          />
        </DeveloperOnly>
      </AdvancedFields>
    </>
  );
}

function RecordKindField({ action, kind }: { action: Path; kind: RecordKind }) {
  const { act } = useForm();
  const options = Object.keys(recordKeys)
    .filter(isRecordKind)
    .map((one) => [one, actionKinds[one].verb] as const);
  return (
    <Field path={[...action, kind]} problems={[]} label="Change">
      {(control) => (
        <Select
          {...control}
          value={kind}
          options={options}
          choose={(next) => isRecordKind(next) && act(changeRecordKind(action, kind, next))}
        />
      )}
    </Field>
  );
}

function RecordFields({ path, kind }: ActionBodyProps & { kind: RecordKind }) {
  const keyPath = (name: string) => [...path, name];
  const own = recordKeys[kind];
  if (useOperations(path).length > 0)
    return (
      <>
        <EndpointField path={path} />
        <OperationFields path={path} kind={kind} />
        <ResultFields path={path} kind={kind} />
      </>
    );
  return (
    <>
      <EndpointField path={path} />
      <TextValueField path={keyPath("record")} label="Record type" placeholder="Lead, contact, deal…" />
      {own.includes("id") && (
        <TextValueField path={keyPath("id")} label="Record ID" hint="For example {{ customer.id }}." />
      )}
      {own.includes("into") && <TextValueField path={keyPath("into")} label="Convert into" />}
      {own.includes("fields") && <KeyValueFields path={keyPath("fields")} label="Fields" hint={PERSONALISE_HINT} />}
      {kind === "tag" && <ChipsField path={keyPath("add")} label="Tags to add" />}
      {kind === "tag" && <ChipsField path={keyPath("remove")} label="Tags to remove" />}
      <KeyValueFields path={path} label="Other data" noun="value" except={["to", "record", "await", ...own]} />
      <ResultFields path={path} kind={kind} />
    </>
  );
}

function WebhookFields({ path }: ActionBodyProps) {
  const operations = useOperations(path);
  const hasOperations = operations.length > 0;
  const [operation] = useValue([...path, "operation"]);
  if (operation === SEND_SMS_OPERATION && (!hasOperations || operations.some(sendsSms)))
    return (
      <SmsFields path={path}>
        <DeliveryFields path={path} />
        <ResultFields path={path} kind="webhook" />
      </SmsFields>
    );
  return (
    <>
      <EndpointField path={path} />
      {hasOperations ? (
        <OperationFields path={path} kind="webhook" />
      ) : (
        <KeyValueFields path={[...path, "body"]} label="Body" hint={PERSONALISE_HINT} />
      )}
      <AdvancedFields
        path={path}
        keys={["topic", "required", "only_in_stage", "await", ...(hasOperations ? [] : ["operation"])]}
      >
        {!hasOperations && (
          <TextValueField
            code
            path={[...path, "operation"]}
            label="Operation"
            hint="For an endpoint that defines operations."
          />
        )}
        <DeliveryFields path={path} />
        <ResultFields path={path} kind="webhook" />
      </AdvancedFields>
    </>
  );
}

function TagsField({ path }: ActionBodyProps) {
  const { tags } = useForm().known;
  const [value] = useValue(path);
  if (typeof value === "string")
    return <TextValueField keep path={path} label="Tags" hint="Separate tags with commas." />;
  return (
    <ChipsField
      keep
      path={path}
      label="Tags"
      suggestions={tags}
      validate={(tag) =>
        tag.includes(",") && !tag.includes("{{") && !tags?.includes(tag) ? "Enter one tag at a time." : undefined
      }
      hint="Other tags are kept. To avoid waiting for an email, move this action above it."
    />
  );
}

const TagActionFields = ({ path, kind }: ActionBodyProps & { kind: ActionKind }) => (
  <>
    <TagsField path={[...path, "tags"]} />
    <AdvancedFields path={path} keys={["attribute", "await"]}>
      <TextValueField code path={[...path, "attribute"]} label="List attribute" placeholder="tags" />
      <ResultFields path={path} kind={kind} />
    </AdvancedFields>
  </>
);

function SignalFields({ path }: ActionBodyProps) {
  const [body] = useValue(path);
  const isToTeam = teamRecipientOf(body) !== undefined;
  return (
    <>
      <TextValueField
        code
        path={[...path, "type"]}
        label="Signal"
        validate={(type) => (type.includes("{{") ? undefined : validateSignalType(type))}
      />
      <SignalRecipientFields path={path} />
      <KeyValueFields path={[...path, "data"]} label="Properties" noun="property" />
      <KeyValueFields path={[...path, "attributes"]} label="Customer attributes to set" noun="attribute" />
      <AdvancedFields path={path} keys={isToTeam ? ["await"] : ["to", "await"]}>
        {!isToTeam && (
          <TextValueField
            code
            path={[...path, "to"]}
            label="Send to"
            placeholder="The same customer"
            hint="For another customer: email={{ vars.agent }}"
          />
        )}
        <ResultFields path={path} kind="signal" />
      </AdvancedFields>
    </>
  );
}

const formsByActionKind: Record<ActionKind, (body: ActionBodyProps) => ReactNode> = {
  email: EmailFields,
  add_tags: ({ path }) => <TagActionFields path={path} kind="add_tags" />,
  remove_tags: ({ path }) => <TagActionFields path={path} kind="remove_tags" />,
  task: ({ path }) => (
    <>
      <PersonalisedText path={[...path, "title"]} label="Title" spellCheck />
      <AssigneeField path={path} />
      <PersonalisedText path={[...path, "description"]} label="Description" rows={2} spellCheck />
      <DurationField path={[...path, "due"]} label="Due in" />
      <ChipsField
        path={[...path, "outcomes"]}
        label="Outcomes"
        placeholder="won, lost…"
        hint="Whoever completes the task chooses one."
      />
      <CheckboxField path={[...path, "cancel_on_leave"]} label="Cancel when the customer leaves the stage" />
      <KeyValueFields
        path={path}
        label="Details"
        noun="detail"
        except={["title", "description", "to", "due", "outcomes", "cancel_on_leave", "await"]}
      />
      <ResultFields path={path} kind="task" />
    </>
  ),
  webhook: WebhookFields,
  signal: SignalFields,
  call: ({ path }) => (
    <>
      <TextValueField code path={[...path, "to"]} label="Worker name" />
      <KeyValueFields
        path={path}
        label="Data"
        hint={PERSONALISE_HINT}
        except={["to", "required", "only_in_stage", "await"]}
      />
      <ResultFields path={path} kind="call" />
      <AdvancedFields path={path} keys={["required", "only_in_stage"]}>
        <DeliveryFields path={path} />
      </AdvancedFields>
    </>
  ),
  update: ({ path }) => <RecordFields path={path} kind="update" />,
  create: ({ path }) => <RecordFields path={path} kind="create" />,
  convert: ({ path }) => <RecordFields path={path} kind="convert" />,
  tag: ({ path }) => <RecordFields path={path} kind="tag" />,
  log: ({ path }) => (
    <>
      <PersonalisedText path={[...path, "text"]} label="Message" />
      <KeyValueFields path={path} label="Other data" noun="value" except={["text", "await"]} />
      <ResultFields path={path} kind="log" />
    </>
  ),
};

const formsByCustomerChange = { set_attribute: SetAttributeFields, unsubscribe: UnsubscribeFields };

function ActionBodyFields({ path, kind }: ActionBodyProps & { kind: ActionKind }) {
  const [body] = useValue(path);
  const problems = useProblemsAt(path, false);
  // The short form, as in `log: "a message"`.
  if (body !== undefined && !isMap(body))
    return isTagAction(kind) ? (
      <TagsField path={path} />
    ) : (
      <TextValueField keep path={path} label="Message" hint={PERSONALISE_HINT} />
    );
  const change = kind === "signal" && customerChangeOf(body);
  const Fields = change ? formsByCustomerChange[change] : formsByActionKind[kind];
  return (
    <>
      <ProblemMessages problems={problems} />
      <Fields path={path} />
    </>
  );
}

/** The form of the action at `path`. */
export const ActionFields = ({ path, kind }: { path: Path; kind: ActionKind }) => (
  <>
    {isRecordKind(kind) && <RecordKindField action={path} kind={kind} />}
    <ActionBodyFields key={kind} path={[...path, kind]} kind={kind} />
  </>
);

export function ActionsSection({ path, title, hint }: { path: Path; title: string; hint?: string }) {
  const { value, act, known } = useForm();
  const operations = new Map(known.operations.map((one) => [`${one.endpoint}.${one.name}`, one]));
  const choose = (choice: string) => {
    const operation = operations.get(choice);
    if (choice === SEND_SMS_OPERATION) act(appendAndOpenItem(path, newSms(known.operations)));
    else if (operation)
      act(appendAndOpenItem(path, newAction("webhook", { to: operation.endpoint, operation: operation.name })));
    else if (isCustomerChange(choice)) act(appendAndOpenItem(path, newCustomerChange(choice)));
    else if (isActionKind(choice)) act(appendAndOpenItem(path, newAction(choice)));
  };
  const add = (
    <Select
      data-secondary
      className={style.picker}
      aria-label={`Add to ${title.toLowerCase()}`}
      value=""
      options={[
        ["", "Add action"],
        ...offeredActions,
        [SEND_SMS_OPERATION, "Send SMS"],
        ...Object.entries(customerChanges).map(([change, { label }]) => [change, label] as const),
        ...[...operations].map(([key, one]) => [key, `${humaniseId(one.endpoint)}: ${operationTitle(one)}`] as const),
      ]}
      choose={choose}
    />
  );
  return (
    <ListSection path={path} title={title} hint={hint} add={add}>
      {itemPaths(value, path).map((item) => {
        const action = valueAt(value, item);
        const kind = actionKindOf(action);
        return (
          <SectionItem
            key={item.join(".")}
            path={item}
            noun="action"
            icon={kind ? actionIcons[kind] : "question"}
            title={actionLabel(action)}
          >
            {kind && <ActionFields path={item} kind={kind} />}
          </SectionItem>
        );
      })}
    </ListSection>
  );
}
