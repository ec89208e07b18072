// Uploads a file of addresses. The server detects its separator and columns.
import { useRef, useState } from "react";
import { Button, ConfirmDialog, Dialog, Notice, TextField, useActorFields } from "../../components";
import { ConsentColumns, hasQuestions } from "../../components/consent-columns";
import { EncodingField } from "../../components/encoding-field";
import { encodingRefusal, type TextFile } from "../../components/encodings";
import { formatBytes, pluralise, formatNumber } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { OperationError, clientSideError } from "../../format/api-error";
import { callWrite, refreshAll } from "../../api";
import { type ImportSuppressionsResponse, SuppressionReason, Suppressions } from "../../api/messaging/suppressions";
import { type DialogProps, ReasonField } from "./edit";
import style from "./suppressions.module.css";

const MAX_FILE_BYTES = 8 * 1024 * 1024;
const TIMEOUT_MS = 300_000;

function ImportResult({ result, close }: { result: ImportSuppressionsResponse; close: () => void }) {
  const { added, existing, rejected, rejectedCount, notes } = result;
  return (
    <Dialog title="Import finished" close={close}>
      <div className={style.result}>
        <Notice tone={added + existing > 0 ? "good" : "warn"}>
          {pluralise(added, "address", "addresses")} added
          {existing > 0 && `, ${formatNumber(existing)} already on the list`}.
        </Notice>
        {notes.map((note) => (
          <p key={note}>{toSentence(note)}</p>
        ))}
        {rejectedCount > 0 && (
          <Notice tone="warn">
            <b>{pluralise(rejectedCount, "row was", "rows were")} not imported.</b>
            <ul>
              {rejected.map(({ position, error }) => (
                <li key={`${position} ${error}`}>
                  Line {formatNumber(position)}: {error}
                </li>
              ))}
              {rejectedCount > rejected.length && <li>and {formatNumber(rejectedCount - rejected.length)} more</li>}
            </ul>
          </Notice>
        )}
        <span className={style.end}>
          <Button look="primary" data-first onClick={close}>
            Done
          </Button>
        </span>
      </div>
    </Dialog>
  );
}

export function ImportFileDialog({ workspace, close }: DialogProps) {
  const who = useActorFields({ why: false });
  const [file, setFile] = useState<File>();
  const [undecoded, setUndecoded] = useState<TextFile & { refusal?: string }>();
  const [column, setColumn] = useState("");
  const [reason, setReason] = useState(SuppressionReason.UNSUBSCRIBED);
  const response = useRef<ImportSuppressionsResponse>(undefined);
  const [result, setResult] = useState<ImportSuppressionsResponse>();
  const [consent, setConsent] = useState<string[]>([]);
  const [consentColumns, setConsentColumns] = useState<ImportSuppressionsResponse["consentColumns"]>([]);
  if (result) return <ImportResult result={result} close={close} />;
  const tooLarge = file !== undefined && file.size > MAX_FILE_BYTES;
  const forgetQuestions = () => {
    setConsent([]);
    setConsentColumns([]);
  };
  const upload = async () => {
    const buffer = await file?.arrayBuffer().catch(() => undefined);
    if (!file || !buffer)
      throw new OperationError(
        clientSideError("The file could not be read", "It may have changed on disk. Select it again."),
      );

    const content = new Uint8Array(buffer);
    const encoding = undecoded?.encoding ?? "";
    const request = { workspace, file: content, encoding, column: column.trim(), reason, actor: who.actor() };
    const asking = { ...request, consent, returnQuestions: true };
    const imported = await callWrite(Suppressions.method.import, asking, TIMEOUT_MS)
      .catch((error: OperationError) => {
        const refusal = encodingRefusal(error.apiError);
        if (refusal === undefined) throw error;
        setUndecoded({ name: file.name, content, encoding, refusal });
        throw new OperationError(
          clientSideError("Nothing was imported yet", "Choose the encoding above, then choose Import again."),
        );
      })
      .finally(refreshAll);

    if (hasQuestions(imported.consentColumns)) {
      setConsentColumns(imported.consentColumns);
      throw new OperationError(
        clientSideError("Nothing was imported yet", "Answer the questions above, then choose Import again."),
      );
    }
    response.current = imported;
  };
  return (
    <ConfirmDialog
      title="Import a suppression list"
      verb="Import"
      ready={!tooLarge}
      needs={[...who.needs, ...(file ? [] : ["a file"])]}
      close={() => (response.current ? setResult(response.current) : close())}
      act={upload}
      done="Import finished"
    >
      {who.fields}
      <TextField
        label="File"
        type="file"
        accept=".csv,.tsv,.txt,.xlsx,.parquet,.json,.jsonl,.gz,.zip,text/*"
        hint="A CSV or Excel file, or one address per line. Subscribed contacts are skipped. Importing the same file twice is harmless."
        error={tooLarge ? `This file is ${formatBytes(file.size)}. Split it into files of up to 8 MiB.` : undefined}
        onChange={({ target }) => {
          setFile(target.files?.[0]);
          setUndecoded(undefined);
          forgetQuestions();
        }}
      />
      {undecoded && (
        <EncodingField
          file={undecoded}
          refusal={undecoded.refusal}
          choose={(encoding) => {
            setUndecoded({ ...undecoded, encoding, refusal: undefined });
            forgetQuestions();
          }}
        />
      )}
      <TextField
        label="Address column (optional)"
        placeholder="Detect automatically"
        value={column}
        onChange={({ target }) => setColumn(target.value)}
      />
      <ReasonField label="Reason for rows that give none" value={reason} set={setReason} />
      {consentColumns.length > 0 && <ConsentColumns columns={consentColumns} answers={consent} set={setConsent} />}
    </ConfirmDialog>
  );
}
