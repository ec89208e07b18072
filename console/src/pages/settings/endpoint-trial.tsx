// Previews or makes one call of an endpoint, and shows its request and response.
import { useEffect, useRef, useState } from "react";
import { callWrite, type EndpointOperation } from "../../api";
import { Endpoints, TrialOutcome, type TryEndpointResponse } from "../../api/integrations/endpoint-trials";
import {
  Button,
  Dialog,
  ErrorBox,
  Notice,
  MutedText,
  SelectField,
  TextArea,
  TextField,
  useWrite,
} from "../../components";
import dialog from "../../components/dialog.module.css";
import { bindInput } from "../../components/submit";
import style from "./endpoint-trial.module.css";
import settings from "./settings.module.css";

/** The server's longest deadline, in milliseconds. */
const MAX_DEADLINE_MS = 60_000;

const OUTCOME_SUMMARIES: Partial<Record<TrialOutcome, string>> = {
  [TrialOutcome.CAPTURED]: "Nothing was sent, because this is a sandbox. The request is listed under Test emails.",
  [TrialOutcome.UNKNOWN]: "The call may have taken effect, so check before you repeat it:",
  [TrialOutcome.DONE]: "The call succeeded.",
  [TrialOutcome.RETRY]: "The call failed, and a journey would retry it:",
  [TrialOutcome.FAILED]: "The call failed, and a journey would not retry it:",
};

interface HttpMessageProps {
  title: string;
  start: string;
  headers?: Record<string, string>;
  body?: string;
}

function HttpMessage({ title, start, headers = {}, body }: HttpMessageProps) {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  return (
    <section className={style.message} aria-label={title}>
      <h3>{title}</h3>
      <pre>{[start, ...lines, ...(body ? ["", body] : [])].join("\n")}</pre>
    </section>
  );
}

function TrialResult({ tried }: { tried: TryEndpointResponse }) {
  const { request, response, outcome, error, result, warnings } = tried;
  const summary = OUTCOME_SUMMARIES[outcome];
  const top = useRef<HTMLDivElement>(null);
  useEffect(() => {
    top.current?.scrollIntoView({ block: "nearest" });
  }, []);
  return (
    <div ref={top} className={settings.section}>
      {summary && (
        <Notice tone={outcome === TrialOutcome.UNKNOWN ? "warn" : error ? "bad" : "good"}>
          {summary} {error}
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          Warning: {warning}.
        </Notice>
      ))}
      {request && (
        <HttpMessage
          title={summary ? "Request" : "Request (not sent)"}
          start={`${request.method} ${request.url}`}
          headers={request.headers}
          body={request.body}
        />
      )}
      {response && (
        <HttpMessage
          title={response.truncated ? "Response (truncated)" : "Response"}
          start={`${response.status} (${response.durationMs} ms)`}
          headers={response.headers}
          body={response.body}
        />
      )}
      {result && <HttpMessage title="Result for the journey" start={result} />}
    </div>
  );
}

interface TryEndpointDialogProps {
  workspace: string;
  endpoint: string;
  operations: EndpointOperation[];
  close: () => void;
}

export default function TryEndpointDialog({ workspace, endpoint, operations, close }: TryEndpointDialogProps) {
  const [operation, setOperation] = useState(operations[0]);
  const [values, setValues] = useState(new Map<string, string>());
  const [body, setBody] = useState("{}");
  const { run, reset, busy, data, error } = useWrite((sends: boolean) => {
    const given = operation?.inputs.map(({ name }) => [name, values.get(name) ?? ""] as const);
    const inputs = given ? JSON.stringify(Object.fromEntries(given)) : body;
    const request = { workspace, endpoint, operation: operation?.name, inputs };
    return callWrite(sends ? Endpoints.method.try : Endpoints.method.preview, request, MAX_DEADLINE_MS);
  });
  return (
    <Dialog title={`Try ${endpoint}`} close={close} wide>
      {/* Pressing Enter only previews. */}
      <form
        onSubmit={(event) => {
          event.preventDefault();
          run(false);
        }}
      >
        <div className={dialog.body}>
          {operation ? (
            <SelectField
              label="Operation"
              hint={operation.description}
              data-first
              {...bindInput(operation.name, (chosen) => {
                setOperation(operations.find(({ name }) => name === chosen));
                reset();
              })}
            >
              {operations.map(({ name }) => (
                <option key={name}>{name}</option>
              ))}
            </SelectField>
          ) : (
            <TextArea code label="Body" hint="A JSON object." rows={4} data-first {...bindInput(body, setBody)} />
          )}
          {operation?.inputs.map(({ name, description, type, optional }) => {
            const field = {
              label: optional ? `${name} (optional)` : name,
              hint: description,
              ...bindInput(values.get(name) ?? "", (value) => setValues(new Map(values).set(name, value))),
            };
            return type === "list" || type === "map" ? (
              <TextArea
                key={name}
                code
                rows={2}
                placeholder={type === "map" ? '{"name": "value"}' : '["value"]'}
                {...field}
              />
            ) : (
              <TextField key={name} {...field} />
            );
          })}
          <MutedText>Sending makes a real request, except in a sandbox. Secrets are never shown.</MutedText>
          {error && <ErrorBox error={error} />}
          {data && <TrialResult tried={data} />}
        </div>
        <div className={dialog.buttons}>
          <Button onClick={close}>Close</Button>
          <Button type="submit" disabled={busy}>
            Preview request
          </Button>
          <Button look="primary" needs="endpoints.write" disabled={busy} onClick={() => run(true)}>
            Send request
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
