// The steps that importing and enrolling share: choosing a file, and checking how the server reads it.
import { type ReactNode, useState } from "react";
import { ErrorBox, Notice, Panel, Quiet, TextField, Waiting } from "../../components";
import { ConsentColumns, hasQuestions } from "../../components/consent-columns";
import { fieldErrors } from "../../format/api-error";
import { newId } from "../../format/ids";
import { bytes, many, number } from "../../format/numbers";
import { quoted } from "../../format/shell";
import { sentence } from "../../format/states";
import { zoneName } from "../../format/times";
import { call, useAnswer, useSettled } from "../../api";
import { type AudienceColumn, Audiences, ColumnFormat, ListPurpose } from "../../api/audiences/audiences";
import { timeout } from "./batches";
import { Mapping, Preview } from "./columns";

const mostBytes = 8 * 1024 * 1024;
const previewRows = 5;

interface Upload {
  id: string;
  name?: string;
  content?: Uint8Array;
  error?: string;
}

async function load(file: File): Promise<Upload> {
  const id = newId();
  if (file.size > mostBytes)
    return { id, error: `This file is ${bytes(file.size)}. Split it into files of up to 8 MiB.` };
  try {
    return { id, name: file.name, content: new Uint8Array(await file.arrayBuffer()) };
  } catch {
    return { id, error: "The file could not be read. Select it again." };
  }
}

/** The server's reading of a file, with its proposed columns until the user changes them. */
export function useReading(workspace: string, purpose: ListPurpose, journey = "") {
  const [upload, setUpload] = useState<Upload>();
  const canRead = upload?.content !== undefined && (purpose === ListPurpose.IMPORT || journey !== "");
  const source = `${upload?.id} ${journey}`;
  const [edited, setEdited] = useState<{ source: string; columns: AudienceColumn[] }>();
  const chosen = edited?.source === source ? edited.columns : undefined;
  const [answered, setAnswered] = useState<{ upload?: string; consent: string[] }>({ consent: [] });
  const consent = answered.upload === upload?.id ? answered.consent : [];
  const wanted = JSON.stringify([source, chosen, consent, purpose]);
  const isSettled = useSettled(wanted, 300) === wanted || chosen === undefined;
  const request = {
    workspace,
    journey,
    purpose,
    fileName: upload?.name,
    file: upload?.content,
    columns: chosen,
    consent,
    timeZone: zoneName(),
  };
  const read = useAnswer(
    ["list", source, wanted],
    async (signal) => ({
      wanted,
      file: await call(Audiences.method.read, { ...request, pageSize: previewRows }, signal, timeout),
    }),
    { every: false, keep: 2, when: canRead && isSettled },
  );
  const columns = chosen ?? read.data?.file.columns ?? [];
  return {
    read,
    request: { ...request, columns },
    upload,
    setUpload,
    canRead,
    ...fieldErrors(read.error, { file: "file" }),
    file: read.data?.file,
    flags: consent.map((answer) => ` --consent ${quoted(answer)}`).join(""),
    isReady: read.data?.wanted === wanted && read.data.file.problem === "",
    setConsent: (next: string[]) => setAnswered({ upload: upload?.id, consent: next }),
    setColumns: (next: AudienceColumn[]) => setEdited({ source, columns: next }),
  };
}

type State = ReturnType<typeof useReading>;

export function FileField({ label, reading }: { label: string; reading: State }) {
  const { upload, setUpload, errors } = reading;
  return (
    <TextField
      label={label}
      type="file"
      accept=".csv,.tsv,.txt,.xlsx,.parquet,.json,.jsonl,.gz,.xz,.zip,text/*"
      hint="CSV, Excel, Parquet, JSON or ZIP, with one person per row, up to 100,000 rows and 8 MiB."
      error={upload?.error ?? errors.file}
      onChange={({ target }) => {
        const [chosen] = target.files ?? [];
        if (chosen) void load(chosen).then(setUpload);
        else setUpload(undefined);
      }}
    />
  );
}

/** The file's columns, consent and first rows. Any children come before the rows. */
export function Reading({
  reading,
  consentHint,
  children,
}: {
  reading: State;
  consentHint: string;
  children?: ReactNode;
}) {
  const { read, rest, file, request, setColumns, setConsent } = reading;
  const { columns } = request;
  return (
    <>
      {rest && <ErrorBox error={rest} again={read.again} />}
      {!file && reading.canRead && !read.error && <Waiting what="Reading the file" />}
      {file && (
        <>
          {file.notes.map((note) => (
            <Notice key={note} tone="warn">
              {sentence(note)}
            </Notice>
          ))}
          <Panel
            title="Columns"
            beside={
              columns.some(
                ({ format, samples }) => format >= ColumnFormat.TIME && samples.some((text) => text.includes(":")),
              ) && <Quiet>Times without an offset are in {zoneName()}</Quiet>
            }
            flush
          >
            <Mapping
              columns={columns}
              set={setColumns}
              consent={file.consentColumns.filter(({ applied }) => applied).map(({ name }) => name)}
              hasData={request.purpose !== ListPurpose.IMPORT}
            />
          </Panel>
          {file.consentColumns.length > 0 && (
            <Panel title="Consent" beside={<Quiet>{consentHint}</Quiet>}>
              <ConsentColumns columns={file.consentColumns} answers={request.consent} set={setConsent} />
            </Panel>
          )}
          {children}
          {file.problem === "" ? (
            <Panel
              title="Preview"
              beside={
                <Quiet>
                  {many(file.total, "row")}
                  {file.rejected > 0 && `, of which ${number(file.rejected)} cannot be imported`}
                </Quiet>
              }
              flush
            >
              <Preview rows={file.rows} />
            </Panel>
          ) : (
            !hasQuestions(file.consentColumns) && <Notice tone="bad">{sentence(file.problem)}</Notice>
          )}
        </>
      )}
    </>
  );
}
