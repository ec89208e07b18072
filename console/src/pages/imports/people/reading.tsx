// The steps that importing and enrolling share: choosing a file, and checking how the server reads it.
import { type ReactNode, useState } from "react";
import { ErrorBox, Notice, Panel, MutedText, TextField, LoadingSkeleton } from "../../../components";
import { ConsentColumns, hasQuestions } from "../../../components/consent-columns";
import { EncodingField } from "../../../components/encoding-field";
import { splitTags } from "../../../components/tags";
import { fieldErrors } from "../../../format/api-error";
import { encodingRefusal } from "../../../components/encodings";
import { newIdempotencyId } from "../../../format/ids";
import { formatBytes, pluralise, formatNumber } from "../../../format/numbers";
import { shellQuote } from "../../../format/shell";
import { toSentence } from "../../../format/states";
import { call, useApiQuery, useDebounced } from "../../../api";
import {
  type AudienceColumn,
  Audiences,
  ColumnFormat,
  ColumnRole,
  ListPurpose,
} from "../../../api/audiences/audiences";
import { useWorkspace } from "../../../api/workspaces/workspaces";
import { ApplicationIdsPanel, linkColumn, openIdQuestions } from "./application-ids";
import { TIMEOUT_MS } from "./batches";
import { ColumnMapping, isTrackingColumn, PreviewTable } from "./columns";
import style from "./lists.module.css";
import { ConsentColumnPicker } from "./missing-consent";
import { isRenamedDetail } from "./personal-details";
import { PersonalDetailsPanel } from "./personal-details-panel";

const MAX_FILE_BYTES = 8 * 1024 * 1024;
const PREVIEW_ROW_COUNT = 5;

interface Upload {
  id: string;
  name?: string;
  content?: Uint8Array;
  /** Set once the user has chosen one. */
  encoding?: string;
  error?: string;
}

async function readUpload(file: File): Promise<Upload> {
  const id = newIdempotencyId();
  if (file.size > MAX_FILE_BYTES)
    return { id, error: `This file is ${formatBytes(file.size)}. Split it into files of up to 8 MiB.` };
  try {
    return { id, name: file.name, content: new Uint8Array(await file.arrayBuffer()) };
  } catch {
    return { id, error: "The file could not be read. Select it again." };
  }
}

/** The `--column` value for the uses of a column that the command does not propose. */
function unproposedColumnFlag(column: AudienceColumn) {
  const { heading, role, name, format } = column;
  if (isTrackingColumn(column)) return [`${heading}=tracking`];
  if (isRenamedDetail(column)) return [`${heading}=attribute:${name}:text`];
  if (role === ColumnRole.TOPIC) return [`${heading}=topic:${name}`];
  if (role === ColumnRole.ACCOUNT) return [`${heading}=account${format === ColumnFormat.LIST ? "::list" : ""}`];
  if (role === ColumnRole.ACCOUNT_ROLE) return [`${heading}=role`];
  if (role !== ColumnRole.ATTRIBUTE && role !== ColumnRole.DATA) return [];
  const target = `${heading}=${role === ColumnRole.DATA ? "data" : "attribute"}:${name}`;
  if (format === ColumnFormat.LIST) return [`${target}:list`];
  return format === ColumnFormat.LIST_REPLACE ? [`${target}:list-replace`] : [];
}

const linkFlag = ({ heading, linkedIdentifier }: AudienceColumn) =>
  linkedIdentifier === "" ? [] : [`${heading}=link:${linkedIdentifier}`];

const repeatFlag = (flag: string, values: readonly string[]) =>
  values.map((value) => ` --${flag} ${shellQuote(value)}`).join("");

const hasTimesOfDay = ({ format, samples }: AudienceColumn) =>
  format >= ColumnFormat.TIME && format <= ColumnFormat.DATE && samples.some((text) => text.includes(":"));

/** The server's reading of a file, with its proposed columns until the user changes them. */
export function useParsedFile(workspace: string, purpose: ListPurpose, journey = "", signalType = "") {
  const [upload, setUpload] = useState<Upload>();
  const canRead = upload?.content !== undefined && (purpose === ListPurpose.IMPORT || journey !== "");
  const source = `${upload?.id} ${journey} ${signalType}`;
  const [edited, setEdited] = useState<{ source: string; columns: AudienceColumn[] }>();
  const chosen = edited?.source === source ? edited.columns : undefined;
  const [answered, setAnswered] = useState<{ upload?: string; consent: string[] }>({ consent: [] });
  const consent = answered.upload === upload?.id ? answered.consent : [];
  const [tagged, setTagged] = useState<{ upload?: string; tag: string }>({ tag: "" });
  const tag = tagged.upload === upload?.id ? tagged.tag : "";
  const tags = splitTags(tag);
  const [linked, setLinked] = useState<{ upload?: string; identifiers: string[] }>({ identifiers: [] });
  const decidedIds = linked.upload === upload?.id ? linked.identifiers : [];

  const settings = useWorkspace(workspace);
  const timeZone = settings.data?.workspace?.timeZone || "UTC";
  const wanted = JSON.stringify([source, chosen, consent, purpose, tags, timeZone]);
  const isSettled = useDebounced(wanted, 300) === wanted || (chosen === undefined && tag === "");
  const request = {
    workspace,
    journey,
    purpose,
    fileName: upload?.name,
    file: upload?.content,
    encoding: upload?.encoding,
    columns: chosen,
    consent,
    tags,
    signal: signalType,
    proposeListsAndTopics: true,
    proposePersonalDetails: true,
    timeZone,
  };
  const read = useApiQuery(
    ["list", source, wanted],
    async (signal) => ({
      wanted,
      file: await call(Audiences.method.read, { ...request, pageSize: PREVIEW_ROW_COUNT }, signal, TIMEOUT_MS),
    }),
    { every: false, keep: 2, when: canRead && isSettled && (settings.data ?? settings.error) !== undefined },
  );
  const columns = chosen ?? read.data?.file.columns ?? [];
  const idQuestions = openIdQuestions(read.data?.file.idQuestions ?? [], columns, decidedIds);
  const refusal = encodingRefusal(read.error);
  return {
    read,
    request: { ...request, columns },
    upload,
    setUpload,
    canRead,
    refusal,
    // The headings may change with the encoding, so the file starts afresh under a new ID.
    setEncoding: (encoding: string) => setUpload({ ...upload, id: newIdempotencyId(), encoding }),
    ...fieldErrors(refusal === undefined ? read.error : undefined, { file: "file" }),
    file: read.data?.file,
    flags:
      repeatFlag("encoding", upload?.encoding ? [upload.encoding] : []) +
      repeatFlag("column", [...columns.flatMap(unproposedColumnFlag), ...columns.flatMap(linkFlag)]) +
      repeatFlag("consent", consent) +
      repeatFlag("tag", tags),
    tag,
    setTag: (next: string) => setTagged({ upload: upload?.id, tag: next }),
    isReady: read.data?.wanted === wanted && read.data.file.problem === "" && idQuestions.length === 0,
    idQuestions,
    chooseIdColumn: (identifier: string, column: number) => {
      setLinked({ upload: upload?.id, identifiers: [...decidedIds, identifier] });
      setEdited({ source, columns: linkColumn(columns, identifier, column) });
    },
    setConsent: (next: string[]) => setAnswered({ upload: upload?.id, consent: next }),
    setColumns: (next: AudienceColumn[]) => setEdited({ source, columns: next }),
  };
}

type ParsedFileState = ReturnType<typeof useParsedFile>;

export function FileField({ label, reading }: { label: string; reading: ParsedFileState }) {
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
        if (chosen) void readUpload(chosen).then(setUpload);
        else setUpload(undefined);
      }}
    />
  );
}

function EncodingPanel({ reading: { upload, refusal, setEncoding } }: { reading: ParsedFileState }) {
  const { name = "", content, encoding = "" } = upload ?? {};
  if (!content || (refusal === undefined && encoding === "")) return null;
  return (
    <Panel>
      <EncodingField file={{ name, content, encoding }} refusal={refusal} choose={setEncoding} />
    </Panel>
  );
}

/** The file's columns, consent and first rows. Any children come before the rows. */
export function ParsedFileView({
  reading,
  consentHint,
  children,
}: {
  reading: ParsedFileState;
  consentHint: string;
  children?: ReactNode;
}) {
  const { read, rest, file, request, setColumns, setConsent } = reading;
  const { columns } = request;
  return (
    <>
      <EncodingPanel reading={reading} />
      {rest && <ErrorBox error={rest} again={read.again} />}
      {!file && reading.canRead && !read.error && <LoadingSkeleton what="Reading the file" />}
      {file && (
        <>
          {file.notes.map((note) => (
            <Notice key={note} tone="warn">
              {toSentence(note)}
            </Notice>
          ))}
          <Panel
            title="Columns"
            beside={
              columns.some(hasTimesOfDay) && (
                <MutedText>Times without an offset are in {reading.request.timeZone}</MutedText>
              )
            }
            flush
          >
            <ColumnMapping
              columns={columns}
              set={setColumns}
              topics={file.topics}
              consent={file.consentColumns.filter(({ applied }) => applied).map(({ name }) => name)}
              hasData={request.purpose !== ListPurpose.IMPORT}
            />
          </Panel>
          <ApplicationIdsPanel
            sources={file.sources}
            columns={columns}
            questions={reading.idQuestions}
            choose={reading.chooseIdColumn}
          />
          <Panel title="Consent" beside={<MutedText>{consentHint}</MutedText>}>
            <div className={style.stack}>
              {file.consentColumns.length > 0 && (
                <ConsentColumns columns={file.consentColumns} answers={request.consent} set={setConsent} />
              )}
              <ConsentColumnPicker
                columns={columns}
                known={file.consentColumns.map(({ name }) => name)}
                isMissing={file.lacksConsentColumn}
                choose={(answer) => setConsent([...request.consent, answer])}
              />
            </div>
          </Panel>
          <PersonalDetailsPanel columns={columns} set={setColumns} />
          <Panel title="Tag">
            <TextField
              label="Tag everyone in this file"
              hint="Optional. A tag such as “spring-fair” lets you find and email these people afterwards."
              autoComplete="off"
              value={reading.tag}
              onChange={({ target }) => reading.setTag(target.value)}
            />
          </Panel>
          {children}
          {file.problem === "" ? (
            <Panel
              title="Preview"
              beside={
                <MutedText>
                  {pluralise(file.total, "row")}
                  {file.rejected > 0 && `, of which ${formatNumber(file.rejected)} cannot be imported`}
                </MutedText>
              }
              flush
            >
              <PreviewTable rows={file.rows} />
            </Panel>
          ) : (
            !hasQuestions(file.consentColumns) && <Notice tone="bad">{toSentence(file.problem)}</Notice>
          )}
        </>
      )}
    </>
  );
}
