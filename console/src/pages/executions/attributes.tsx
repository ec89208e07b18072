// A customer's attributes. An edit is sent as a signal, so it shows in the timeline and can trigger transitions.
import { useState } from "react";
import type { Identifier } from "../../routing";
import {
  Button,
  ConfirmDialog,
  IconButton,
  Panel,
  MutedText,
  Notice,
  SelectField,
  TextField,
  useBatch,
} from "../../components";
import { OperationError, clientSideError } from "../../format/api-error";
import { spellKnownTerms } from "../../document/known-terms";
import { humaniseId } from "../../format/states";
import { formatRelativeTime } from "../../format/times";
import {
  ATTRIBUTE_EDIT_SIGNAL,
  callWrite,
  ConsentState,
  type GetCustomerResponse,
  refreshAll,
  Signals,
  type TimelineEntry,
  type Value,
  formatProtoValue,
} from "../../api";
import { attributeSource } from "../../api/executions/timeline";
import { TRACKING_ATTRIBUTE } from "../../api/messaging/tracking";
import style from "./attributes.module.css";

const valueTypeLabels = {
  text: "Text",
  number: "Number",
  boolean: "True or false",
  json: "JSON",
  none: "Not set",
} as const;
type ValueType = keyof typeof valueTypeLabels;

/** These attributes change through unsubscribing and resubscribing, not by editing. */
const isConsentAttribute = (name: string) =>
  name.toLowerCase() === "unsubscribed" || name === "resubscribed_at" || name === "only_from_form";

function valueTypeOf(value: Value | undefined): ValueType {
  const kind = value?.kind.case;
  if (kind === "int64" || kind === "double") return "number";
  if (kind === "list" || kind === "map") return "json";
  return kind === "bool" ? "boolean" : "text";
}

/** The typed value as JSON text, which keeps large integers exact; `undefined` if it is not of the type. */
function toJson(type: ValueType, text: string): string | undefined {
  if (type === "none") return "null";
  if (type === "text") return JSON.stringify(text);
  if (type === "boolean") return String(text === "true");
  try {
    const value: unknown = JSON.parse(text);
    return type === "json" || typeof value === "number" ? text : undefined;
  } catch {
    return undefined;
  }
}

interface CustomerRef {
  workspace: string;
  customer: Identifier;
}

interface EditedAttribute {
  /** Absent for a new attribute. */
  name?: string;
  value?: Value;
}

interface EditAttributeDialogProps extends CustomerRef, EditedAttribute {
  /** The customer's attributes. */
  current: GetCustomerResponse["attributes"];
  isUnconfirmed: boolean;
  close: () => void;
}

function EditAttributeDialog({
  workspace,
  customer,
  close,
  isUnconfirmed,
  current,
  ...initial
}: EditAttributeDialogProps) {
  const [name, setName] = useState(initial.name ?? "");
  const [type, setType] = useState(valueTypeOf(initial.value));
  const [text, setText] = useState(
    initial.value && initial.value.kind.case !== "null" ? formatProtoValue(initial.value) : "",
  );
  const reserved = isConsentAttribute(name.trim());
  // Saving reloads the customer while the dialog is still open.
  const [before] = useState(current);
  const existing = initial.name === undefined ? before[name.trim()]?.value : undefined;
  const replaces = existing !== undefined && existing.kind.case !== "null";
  const json = toJson(type, text);
  const attributes = `{${JSON.stringify(name.trim())}:${json}}`;
  const { act } = useBatch([{ item: attributes, key: attributes, label: name }], async (item, id) => {
    const signal = {
      ...ATTRIBUTE_EDIT_SIGNAL,
      id,
      identifiers: [customer],
      attributes: new TextEncoder().encode(item),
    };
    const { receipt } = await callWrite(Signals.method.send, { workspace, signal });
    if (receipt && receipt.notes.length > 0)
      throw new OperationError(clientSideError("The attribute was not saved", receipt.notes.join(" ")));
  });
  return (
    <ConfirmDialog
      title={initial.name === undefined ? "Add attribute" : `Edit ${initial.name}`}
      verb={replaces ? "Replace value" : "Save attribute"}
      ready={json !== undefined && !reserved}
      needs={name.trim() === "" ? ["a name"] : []}
      close={close}
      act={() => act().finally(refreshAll)}
      done={`${name.trim()} saved`}
    >
      {initial.name === undefined && (
        <TextField
          label="Name"
          error={reserved ? "Use Unsubscribe or Resubscribe to change consent." : undefined}
          data-first
          value={name}
          onChange={({ target }) => setName(target.value)}
        />
      )}
      {replaces && (
        <Notice tone="warn">
          This customer already has this attribute. Saving replaces “{formatProtoValue(existing)}”.
        </Notice>
      )}
      <SelectField label="Type" value={type} onChange={({ target }) => setType(target.value as ValueType)}>
        {Object.entries(valueTypeLabels).map(([key, label]) => (
          <option key={key} value={key}>
            {label}
          </option>
        ))}
      </SelectField>
      {type === "boolean" ? (
        <SelectField label="Value" value={json} onChange={({ target }) => setText(target.value)}>
          <option value="true">True</option>
          <option value="false">False</option>
        </SelectField>
      ) : type === "none" ? null : (
        <TextField
          label="Value"
          data-first
          value={text}
          error={
            json === undefined && text !== ""
              ? type === "number"
                ? "Enter a number, such as 12.5."
                : "This is not valid JSON."
              : undefined
          }
          onChange={({ target }) => setText(target.value)}
        />
      )}
      {isUnconfirmed && (
        <Notice tone="warn">
          This person has not confirmed their sign-up. Saving an attribute makes them a known customer, whom journeys
          can email. Broadcasts still leave them out.
        </Notice>
      )}
      <MutedText>Journeys see the new value immediately. A later signal with this attribute overwrites it.</MutedText>
    </ConfirmDialog>
  );
}

/** How many attributes are shown at first, so that the customer's journeys stay in view. */
const INITIAL_ATTRIBUTE_COUNT = 10;

const attributeLabel = (name: string) => spellKnownTerms(humaniseId(name));

interface Props extends CustomerRef {
  record: GetCustomerResponse;
  entries: readonly TimelineEntry[];
}

export function AttributesPanel({ record: { identifiers, attributes, consent }, entries, ...owner }: Props) {
  const [editing, setEditing] = useState<EditedAttribute>();
  const [showsAll, setShowsAll] = useState(false);
  const isUnconfirmed = consent?.state === ConsentState.PENDING && consent.unsubscribedAt === undefined;
  const hasOwnPanel = (name: string, value: Value | undefined) =>
    isConsentAttribute(name) || name === TRACKING_ATTRIBUTE || (name === "tags" && value?.kind.case === "list");
  const rows = Object.entries(attributes)
    .filter(([name, { value }]) => !hasOwnPanel(name, value))
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  const shown = showsAll ? rows : rows.slice(0, INITIAL_ATTRIBUTE_COUNT);
  const isShown = (one: Identifier) =>
    shown.some(([name, { value }]) => name === one.name && formatProtoValue(value) === one.value);
  return (
    <Panel
      title="Details"
      beside={
        <Button needs="signals.send" small look="quiet" aria-label="Add attribute" onClick={() => setEditing({})}>
          Add…
        </Button>
      }
    >
      <dl className={style.details}>
        {identifiers
          .filter((one) => !isShown(one))
          .map(({ name, value }) => (
            <div key={`${name}=${value}`}>
              <dt title={name}>{attributeLabel(name)}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        {shown.map(([name, { value, occurred }]) => {
          const source = attributeSource(entries, name, occurred);
          const origin =
            occurred === 0n
              ? "Copied from an order or another record, because nothing else was known"
              : `Set ${formatRelativeTime(occurred)}${source === undefined ? "" : ` by ${source}`}`;
          return (
            <div key={name}>
              <dt title={name}>{attributeLabel(name)}</dt>
              <dd>
                <span title={origin}>
                  {value?.kind.case === "null" ? <MutedText>Not set</MutedText> : formatProtoValue(value)}
                </span>
                <IconButton
                  needs="signals.send"
                  small
                  icon="edit"
                  label={`Edit ${name}`}
                  onClick={() => setEditing({ name, value })}
                />
              </dd>
            </div>
          );
        })}
      </dl>
      {shown.length < rows.length && (
        <Button small className={style.more} onClick={() => setShowsAll(true)}>
          Show all {rows.length} attributes
        </Button>
      )}
      {editing && (
        <EditAttributeDialog
          {...owner}
          {...editing}
          current={attributes}
          isUnconfirmed={isUnconfirmed}
          close={() => setEditing(undefined)}
        />
      )}
    </Panel>
  );
}
