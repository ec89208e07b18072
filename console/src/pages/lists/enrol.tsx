// Enrols a list of people from a file in a journey. The server reads the file and proposes how to use its columns.
import { useState } from "react";
import { go, Link, type WorkspaceRoute } from "../../address";
import {
  AsCommand,
  Button,
  buttonClass,
  Check,
  Empty,
  Notice,
  Page,
  Panel,
  Quiet,
  SelectField,
  TextField,
  ErrorBox,
  Waiting,
} from "../../components";
import { ConsentColumns, hasQuestions } from "../../components/consent-columns";
import { newId } from "../../words/ids";
import { bytes, many, number } from "../../words/numbers";
import { quoted } from "../../words/shell";
import { journeyTitle, sentence } from "../../words/states";
import { zoneName } from "../../words/times";
import { fieldErrors } from "../../words/api-error";
import { call, type JourneyInfo, Journeys, useAnswer, useRead, useSettled } from "../../api";
import { type AudienceColumn, Audiences, ColumnFormat, ColumnRole } from "../../api/audiences";
import { useJourneys } from "../../api/journey";
import style from "./lists.module.css";
import { sharedData, timeout } from "./batches";
import { Mapping, Preview } from "./columns";
import { Run } from "./run";

const mostBytes = 8 * 1024 * 1024;
const previewRows = 5;

interface Upload {
  id: string;
  content?: Uint8Array;
  error?: string;
}

async function load(file: File): Promise<Upload> {
  const id = newId();
  if (file.size > mostBytes)
    return { id, error: `This file is ${bytes(file.size)}. Split it into files of up to 8 MiB.` };
  try {
    return { id, content: new Uint8Array(await file.arrayBuffer()) };
  } catch {
    return { id, error: "The file could not be read. Select it again." };
  }
}

/** The server's reading of a file, with its proposed columns until the user changes them. */
function useReading(workspace: string, journey: string, upload: Upload | undefined) {
  const source = `${upload?.id} ${journey}`;
  const [edited, setEdited] = useState<{ source: string; columns: AudienceColumn[] }>();
  const chosen = edited?.source === source ? edited.columns : undefined;
  const [answered, setAnswered] = useState<{ upload?: string; consent: string[] }>({ consent: [] });
  const consent = answered.upload === upload?.id ? answered.consent : [];
  const wanted = JSON.stringify([source, chosen, consent]);
  const isSettled = useSettled(wanted, 300) === wanted || chosen === undefined;
  const request = { workspace, journey, file: upload?.content, columns: chosen, consent, timeZone: zoneName() };
  const read = useAnswer(
    ["list", source, wanted],
    async (signal) => ({
      wanted,
      file: await call(Audiences.method.read, { ...request, pageSize: previewRows }, signal, timeout),
    }),
    { every: false, keep: 2, when: upload?.content !== undefined && journey !== "" && isSettled },
  );
  const columns = chosen ?? read.data?.file.columns ?? [];
  return {
    read,
    request: { ...request, columns },
    isCurrent: read.data?.wanted === wanted,
    setConsent: (next: string[]) => setAnswered({ upload: upload?.id, consent: next }),
    setColumns: (next: AudienceColumn[]) => setEdited({ source, columns: next }),
  };
}

function Form({
  place,
  journeys,
}: {
  place: Extract<WorkspaceRoute, { page: "enrol" }>;
  journeys: readonly JourneyInfo[];
}) {
  const { workspace } = place;
  const info = journeys.find(({ name }) => name === place.journey) ?? (journeys.length === 1 ? journeys[0] : undefined);
  const journey = info?.name ?? "";
  const version = { name: journey, version: info?.liveVersion ?? 0 };
  const entry = useJourneys(workspace, [version])(version)?.entry ?? [];
  const types = [...new Set(entry.flatMap(({ signals }) => signals))];
  const [chosenType, setType] = useState("");
  const type = types.includes(chosenType) ? chosenType : (types[0] ?? "");
  const [upload, setUpload] = useState<Upload>();
  const [values, setValues] = useState<Record<string, string>>({});
  const [again, setAgain] = useState(false);
  const [reviewing, setReviewing] = useState(false);
  const { read, request, isCurrent, setColumns, setConsent } = useReading(workspace, journey, upload);
  const { columns } = request;
  const file = read.data?.file;
  const { errors, rest } = fieldErrors(read.error, { file: "file" });
  const isMapped = (field: string) => columns.some(({ role, name }) => role === ColumnRole.DATA && name === field);
  const unmapped = file?.journeyFields.filter((field) => !isMapped(field)) ?? [];
  const valueOf = (name: string) => (Object.hasOwn(values, name) ? (values[name] ?? "") : "");
  const missing = unmapped.filter((name) => valueOf(name).trim() === "");
  const answers = request.consent.map((answer) => ` --consent ${quoted(answer)}`);
  const campaign = { workspace, journey, type, again, data: sharedData(values, unmapped) };

  return (
    <>
      {/* Hidden rather than removed, so that the file input keeps its file. */}
      <div className={style.form} hidden={reviewing}>
        <Panel title="Journey and file">
          <div className={style.fields}>
            <SelectField
              label="Journey"
              value={journey}
              hint={types.length === 1 && `Each person gets the signal ${type}.`}
              onChange={({ target }) => go({ ...place, journey: target.value }, true)}
            >
              <option value="" disabled>
                Choose a journey
              </option>
              {journeys.map((one) => (
                <option key={one.name} value={one.name}>
                  {journeyTitle(one)}
                </option>
              ))}
            </SelectField>
            {types.length > 1 && (
              <SelectField
                label="Entry signal"
                hint="Each person gets this signal."
                value={type}
                onChange={({ target }) => setType(target.value)}
              >
                {types.map((one) => (
                  <option key={one}>{one}</option>
                ))}
              </SelectField>
            )}
            <TextField
              label="CSV file"
              type="file"
              accept=".csv,.tsv,.txt,.xlsx,.parquet,.json,.jsonl,.gz,.xz,.zip,text/*"
              hint="Or an Excel, Parquet or JSON file. One person per row, up to 100,000 rows and 8 MiB."
              error={upload?.error ?? errors.file}
              onChange={({ target }) => {
                const [chosen] = target.files ?? [];
                if (chosen) void load(chosen).then(setUpload);
                else setUpload(undefined);
              }}
            />
          </div>
        </Panel>
        {rest && <ErrorBox error={rest} again={read.again} />}
        {!file && upload?.content && journey !== "" && !read.error && <Waiting what="Reading the file" />}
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
                columns.some(({ format }) => format >= ColumnFormat.TIME) && (
                  <Quiet>Times without an offset are in {zoneName()}</Quiet>
                )
              }
              flush
            >
              <Mapping columns={columns} set={setColumns} />
            </Panel>
            {file.consentColumns.length > 0 && (
              <Panel title="Consent" beside={<Quiet>People who must not be contacted are left out</Quiet>}>
                <ConsentColumns columns={file.consentColumns} answers={request.consent} set={setConsent} />
              </Panel>
            )}
            {unmapped.length > 0 && (
              <Panel title="Signal data for everyone">
                <div className={style.stack}>
                  <Quiet>The journey reads these fields, and no column provides them. Fill in any that it needs.</Quiet>
                  <div className={style.fields}>
                    {unmapped.map((name) => (
                      <TextField
                        key={name}
                        label={name}
                        value={valueOf(name)}
                        onChange={({ target }) => setValues({ ...values, [name]: target.value })}
                      />
                    ))}
                  </div>
                </div>
              </Panel>
            )}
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
            <Check
              label="Also enrol people who have already finished this journey"
              hint="The journey’s re-entry rule still applies."
              checked={again}
              onChange={({ target }) => setAgain(target.checked)}
            />
            <div className={style.buttons}>
              <Button
                look="primary"
                disabled={!isCurrent || file.problem !== "" || type === ""}
                onClick={() => setReviewing(true)}
              >
                Review
              </Button>
              <Quiet>Nothing is sent until you confirm.</Quiet>
            </div>
          </>
        )}
        <AsCommand>{`sojourn customer enrol ${journey === "" ? "JOURNEY" : quoted(journey)} people.csv${answers.join("")}`}</AsCommand>
      </div>
      {reviewing && <Run file={request} campaign={campaign} missing={missing} back={() => setReviewing(false)} />}
    </>
  );
}

export default function EnrolPage({ place }: { place: Extract<WorkspaceRoute, { page: "enrol" }> }) {
  const { data, error, again } = useRead(Journeys.method.list, { workspace: place.workspace }, { every: 30_000 });
  return (
    <Page
      title="Enrol from CSV"
      named="Enrol from CSV"
      beside="Start a journey for a list of people"
      actions={
        <Link to={{ page: "audiences" }} className={buttonClass()}>
          Use an audience instead
        </Link>
      }
    >
      {!data ? (
        error ? (
          <ErrorBox error={error} again={again} />
        ) : (
          <Waiting />
        )
      ) : data.journeys.length > 0 ? (
        <Form place={place} journeys={data.journeys} />
      ) : (
        <Panel>
          <Empty
            title="No published journeys"
            action={
              <Link to={{ page: "journeys" }} className={buttonClass()}>
                Go to Journeys
              </Link>
            }
          >
            Publish a journey first, then come back to enrol people in it.
          </Empty>
        </Panel>
      )}
    </Page>
  );
}
