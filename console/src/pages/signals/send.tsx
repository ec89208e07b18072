// Sends one signal, and shows its receipt.
import { useRef, useState } from "react";
import { Link } from "../../routing";
import { Button, ErrorBox, Icon, Panel, TextArea, TextField, useWrite } from "../../components";
import { newIdempotencyId } from "../../format/ids";

import { OperationError, fieldErrors } from "../../format/api-error";
import { callWrite, type Fate, parseIdentifier, jsonObjectError, type Receipt, refreshAll, Signals } from "../../api";
import { useTitleLookup } from "../../api/journeys/titles";
import { useCan } from "../../api/access/can";
import { onlyTypes, useSignalChoices } from "../../api/signals/signal-choices";
import { ComboboxField } from "../../components/combobox-field";
import style from "./signals.module.css";

export function describeSignalResult(fate: Fate | undefined, titleOf: (stage: string) => string): string {
  const what = fate?.fate;
  switch (what?.case) {
    case "moved":
      return `${[what.value.from, ...what.value.via, what.value.to].map(titleOf).join(" → ")}`;
    case "started":
      return `started in ${titleOf(what.value.stage)}`;
    case "recorded":
      return "recorded; no stage change";
    case "exited":
      return `ended${what.value.outcome ? ` as ${what.value.outcome.replaceAll("_", " ")}` : ""}`;
    case "unmatched":
      return "no stage change";
    case "ended":
      return "already ended";
    case "refused":
      return `refused: ${what.value.reason}`;
    case "held":
      return "queued until resumed";
    default:
      return "unknown result";
  }
}

export function ReceiptView({ workspace, receipt }: { workspace: string; receipt: Receipt }) {
  const titles = useTitleLookup(
    workspace,
    receipt.parts.map(({ journey }) => journey),
  );
  const { customer } = receipt;
  return (
    <div className={style.receipt} role="status">
      <p>
        <Icon name="check" /> {receipt.duplicate ? "Duplicate signal: already processed." : "Signal received."}
      </p>
      {receipt.noMatch && <p>No journey starts with this signal or is waiting for it.</p>}
      {receipt.notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
      <ul>
        {receipt.parts.map(({ execution, journey, fate }) => (
          <li key={`${journey} ${execution}`}>
            {execution === "" ? (
              titles.journey(journey)
            ) : (
              <Link to={{ page: "execution", id: execution }}>{titles.journey(journey)}</Link>
            )}
            : {describeSignalResult(fate, (stage) => titles.stage(journey, stage))}
          </li>
        ))}
      </ul>
      {customer && (
        <Link to={{ page: "customer", customer: { name: customer.name, value: customer.value } }}>
          Open {customer.value}
        </Link>
      )}
    </div>
  );
}

interface SendSignalProps {
  workspace: string;
  /** The initial type and data. */
  type: string;
  data?: string;
  /** Suggestions for the type. */
  types: readonly string[];
}

export const SendSignal = (props: SendSignalProps) => (useCan("signals.send") ? <SendForm {...props} /> : null);

function SendForm({ workspace, type: first, data: example = "{}", types }: SendSignalProps) {
  const [type, setType] = useState(first);
  // This form is for developers, so it shows the type itself.
  const choices = onlyTypes(useSignalChoices(workspace, types)).map(({ value, title, group }) => ({
    value,
    title: value,
    detail: title === value ? undefined : title,
    group,
  }));
  const [customer, setCustomer] = useState("");
  const [data, setData] = useState(example);
  const [attributes, setAttributes] = useState("");
  const id = useRef<string>(undefined);
  const {
    submit,
    reset,
    busy,
    error,
    data: receipt,
  } = useWrite(async () => {
    const signal = {
      id: (id.current ??= newIdempotencyId()),
      source: "console",
      type: type.trim(),
      identifiers: [parseIdentifier(customer)],
      data: new TextEncoder().encode(data || "{}"),
      attributes: new TextEncoder().encode(attributes),
    };
    try {
      const answer = await callWrite(Signals.method.send, { workspace, signal });
      id.current = undefined;
      void refreshAll();
      return answer.receipt;
    } catch (thrown) {
      // A signal that may have arrived is retried with the same ID.
      if (thrown instanceof OperationError && !thrown.apiError.unknown) id.current = undefined;
      throw thrown;
    }
  });
  const invalid = { data: jsonObjectError(data), attributes: jsonObjectError(attributes) };
  const { errors, rest } = fieldErrors(error, {
    type: "signal.type",
    customer: "signal.identifiers",
    data: "signal.data",
    attributes: "signal.attributes",
  });

  const handleEdit = () => {
    // An edited signal is a new one.
    id.current = undefined;
    if (error) reset();
  };
  return (
    <Panel title="Send a signal">
      <form className={style.send} onSubmit={submit} onChange={handleEdit}>
        <ComboboxField
          label="Type"
          required
          value={type}
          error={errors.type}
          choices={choices}
          toValue={String}
          choose={(next) => {
            handleEdit();
            setType(next);
          }}
        />
        <TextField
          label="Customer"
          hint="An email address, or name=value"
          placeholder="ada@example.com"
          required
          value={customer}
          error={errors.customer}
          onChange={(event) => setCustomer(event.target.value)}
        />
        <TextArea
          label="Data"
          code
          rows={6}
          value={data}
          onChange={(event) => setData(event.target.value)}
          error={invalid.data ?? errors.data}
        />
        <TextArea
          label="Customer attributes (optional)"
          code
          rows={2}
          placeholder={'{ "name": "Ada" }'}
          value={attributes}
          onChange={(event) => setAttributes(event.target.value)}
          error={invalid.attributes ?? errors.attributes}
        />
        <Button
          type="submit"
          look="primary"
          disabled={
            busy || (invalid.data ?? invalid.attributes) !== undefined || type.trim() === "" || customer.trim() === ""
          }
        >
          {error?.unknown ? "Try again" : "Send signal"}
        </Button>
        {rest && <ErrorBox error={rest} />}
        {receipt && <ReceiptView workspace={workspace} receipt={receipt} />}
      </form>
    </Panel>
  );
}
