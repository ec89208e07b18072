// Who is notified when an alert fires or resolves.
import { create, equals } from "@bufbuild/protobuf";
import { useState } from "react";
import {
  Button,
  type Column,
  EmptyState,
  ErrorBox,
  Panel,
  MutedText,
  SelectField,
  Table,
  Tag,
  TextField,
  useWrite,
} from "../../components";
import { bindInput } from "../../components/submit";
import { callWrite, Journeys, useRead } from "../../api";
import {
  type AlertNotification,
  type AlertRecipient,
  AlertRecipientSchema,
  Alerts,
  NotificationState,
} from "../../api/journeys/alerts";
import style from "./alerts.module.css";
import { SaveDialog, type SettingsProps } from "./save";

/** Stands for the notification's text in an operation's inputs. */
const TEXT_PLACEHOLDER = "{{ text }}";

function recipientName({ email, endpoint, operation, inputs }: AlertRecipient): string {
  const details = [operation, ...Object.values(inputs)].filter((part) => part !== "" && part !== TEXT_PLACEHOLDER);
  return email || `Endpoint ${endpoint}${details.length > 0 ? ` (${details.join(", ")})` : ""}`;
}

const isSameRecipient = (a: AlertRecipient, b: AlertRecipient | undefined) =>
  b !== undefined && equals(AlertRecipientSchema, a, b);

function NotificationResult({ state, attempts, error }: AlertNotification) {
  if (state === NotificationState.SENT) {
    return (
      <Tag tone="good" icon="check">
        Sent
      </Tag>
    );
  }
  const isPending = state === NotificationState.PENDING;
  if (isPending && attempts === 0) return <MutedText>Sending…</MutedText>;
  return (
    <>
      <Tag tone={state === NotificationState.FAILED ? "bad" : "warn"} icon="warning">
        {isPending ? "Retrying" : "Not sent"}
      </Tag>{" "}
      <MutedText>{error}</MutedText>
    </>
  );
}

export function NotificationStatus({ notification }: { notification: AlertNotification }) {
  return (
    <span>
      {notification.recipient && recipientName(notification.recipient)} <NotificationResult {...notification} />
    </span>
  );
}

function AddRecipientDialog(props: SettingsProps & { close: () => void }) {
  const known = useRead(Journeys.method.listEndpoints, { workspace: props.workspace }, { every: false }).data;
  const [endpoint, setEndpoint] = useState("");
  const [email, setEmail] = useState("");
  const [chosen, setChosen] = useState("");
  const [values, setValues] = useState<Record<string, string>>({ text: TEXT_PLACEHOLDER });
  const operations = known?.operations.filter((one) => one.endpoint === endpoint) ?? [];
  const operation = operations.find(({ name }) => name === chosen) ?? operations[0];
  const inputs = (operation?.inputs ?? []).map(({ name }) => [name, values[name] ?? ""] as const);
  const recipient = endpoint
    ? { endpoint, operation: operation?.name, inputs: Object.fromEntries(inputs.filter(([, value]) => value !== "")) }
    : { email: email.trim() };
  return (
    <SaveDialog
      {...props}
      title="Add a recipient"
      verb="Add recipient"
      edit={(settings) => settings.recipients.push(create(AlertRecipientSchema, recipient))}
    >
      <SelectField label="Send to" {...bindInput(endpoint, setEndpoint)}>
        <option value="">An email address</option>
        {known?.endpoints.map(({ name }) => (
          <option key={name} value={name}>
            Endpoint {name}
          </option>
        ))}
      </SelectField>
      {endpoint === "" && (
        <TextField label="Email address" type="email" required data-first {...bindInput(email, setEmail)} />
      )}
      {operation && (
        <SelectField label="Operation" hint={operation.description} {...bindInput(operation.name, setChosen)}>
          {operations.map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
        </SelectField>
      )}
      {operation?.inputs.map(({ name, description, optional }) => (
        <TextField
          key={name}
          label={optional ? `${name} (optional)` : name}
          hint={description}
          required={!optional}
          {...bindInput(values[name] ?? "", (value) => setValues({ ...values, [name]: value }))}
        />
      ))}
      {operation && <MutedText>In any input, {TEXT_PLACEHOLDER} stands for the text of the notification.</MutedText>}
    </SaveDialog>
  );
}

export function Recipients(props: SettingsProps) {
  const recipients = props.current.settings?.recipients ?? [];
  const [isAdding, setAdding] = useState(false);
  const [removing, setRemoving] = useState<AlertRecipient>();
  const [results, setResults] = useState<AlertNotification[]>([]);
  const test = useWrite(async () => {
    setResults([]);
    setResults((await callWrite(Alerts.method.sendTest, { workspace: props.workspace }, 30_000)).notifications);
  });
  const columns: Column<AlertRecipient>[] = [
    { key: "name", title: "Recipient", main: true, render: recipientName },
    {
      key: "test",
      title: "Test",
      render: (recipient) => {
        const result = results.find((one) => isSameRecipient(recipient, one.recipient));
        return result ? <NotificationResult {...result} /> : <MutedText>{test.busy ? "Sending…" : "–"}</MutedText>;
      },
    },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (recipient) => (
        <span className={style.buttons}>
          <Button small needs="journeys.publish" onClick={() => setRemoving(recipient)}>
            Remove…
          </Button>
        </span>
      ),
    },
  ];
  return (
    <>
      {test.error && <ErrorBox error={test.error} />}
      <Panel
        title="Recipients"
        flush
        beside={
          <span className={style.buttons}>
            {recipients.length > 0 && (
              <Button small needs="journeys.publish" disabled={test.busy} onClick={() => test.submit()}>
                Send a test
              </Button>
            )}
            <Button small needs="journeys.publish" onClick={() => setAdding(true)}>
              Add recipient…
            </Button>
          </span>
        }
      >
        {recipients.length > 0 ? (
          <Table caption="Recipients" columns={columns} rows={recipients} keyOf={recipientName} />
        ) : (
          <EmptyState title="No recipients yet">
            Alerts appear on Home. Recipients also get a message when an alert fires and when it resolves.
          </EmptyState>
        )}
      </Panel>
      {isAdding && <AddRecipientDialog {...props} close={() => setAdding(false)} />}
      {removing && (
        <SaveDialog
          {...props}
          title="Remove this recipient?"
          verb="Remove recipient"
          danger
          close={() => setRemoving(undefined)}
          edit={(settings) => {
            settings.recipients = settings.recipients.filter((one) => !isSameRecipient(one, removing));
          }}
        >
          <p>{recipientName(removing)} will no longer be notified.</p>
        </SaveDialog>
      )}
    </>
  );
}
