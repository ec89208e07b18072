// Enrols a list of people from a file in a journey. The server reads the file and proposes how to use its columns.
import { useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../../routing";
import {
  CliEquivalent,
  Button,
  buttonClass,
  Checkbox,
  EmptyState,
  Page,
  Panel,
  MutedText,
  SelectField,
  ErrorBox,
  LoadingSkeleton,
} from "../../../components";
import { useSignalData } from "../../../components/signal-data";
import { listTriggerSignals } from "../../../document/model";
import { shellQuote } from "../../../format/shell";
import { journeyTitle } from "../../../format/states";
import { type JourneyInfo, Journeys, useRead } from "../../../api";
import { ColumnRole, ListPurpose } from "../../../api/audiences/audiences";
import { useJourneys } from "../../../api/journeys/journey";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import style from "./lists.module.css";
import { FileField, ParsedFileView, useParsedFile } from "./reading";
import { EnrolmentRun } from "./run";

function EnrolForm({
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
  const definition = useJourneys(workspace, [version])(version);
  const [wantsLaterSignal, setWantsLaterSignal] = useState(false);
  const laterTypes = definition
    ? listTriggerSignals({ ...definition, entry: [] }).filter((one) => !one.startsWith("email."))
    : [];
  const toEnrolled = wantsLaterSignal && laterTypes.length > 0;
  const types = toEnrolled ? laterTypes : [...new Set(definition?.entry.flatMap(({ signals }) => signals))];
  const signalTitles = useSignalTitles(workspace);
  const [chosenType, setType] = useState("");
  const type = types.includes(chosenType) ? chosenType : (types[0] ?? "");

  const [recordsOptOuts, setRecordsOptOuts] = useState(true);
  const [again, setAgain] = useState(false);
  const [reviewing, setReviewing] = useState(false);
  const reading = useParsedFile(
    workspace,
    recordsOptOuts ? ListPurpose.ENROL_AND_OPT_OUT : ListPurpose.UNSPECIFIED,
    journey,
    toEnrolled ? type : "",
  );
  const { file, request } = reading;
  const { columns } = request;
  const isMapped = (field: string) => columns.some(({ role, name }) => role === ColumnRole.DATA && name === field);
  const unmapped = file?.journeyFields.filter((field) => !isMapped(field)) ?? [];
  const { json, missing, inputs } = useSignalData(unmapped, file?.timeFields);
  const campaign = {
    workspace,
    journey,
    type,
    again: again && !toEnrolled,
    toEnrolled,
    data: new TextEncoder().encode(json),
  };
  const flags = [
    (toEnrolled || types.length > 1) && ` --${toEnrolled ? "signal" : "type"} ${shellQuote(type)}`,
    json !== "{}" && ` --data ${shellQuote(json)}`,
    recordsOptOuts && " --record-opt-outs",
    reading.flags,
  ].filter(Boolean);

  return (
    <>
      {/* Hidden rather than removed, so that the file input keeps its file. */}
      <div className={style.form} hidden={reviewing}>
        <Panel title="Journey and file">
          <div className={style.fields}>
            <SelectField
              label="Journey"
              value={journey}
              hint={!toEnrolled && types.length === 1 && `Each person gets the signal “${signalTitles.of(type)}”.`}
              onChange={({ target }) => navigate({ ...place, journey: target.value }, true)}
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
            {laterTypes.length > 0 && (
              <SelectField
                label="What to do"
                hint={toEnrolled && "For example, to say who attended. Nobody new is enrolled."}
                value={toEnrolled ? "signal" : "enrol"}
                onChange={({ target }) => setWantsLaterSignal(target.value === "signal")}
              >
                <option value="enrol">Enrol these people</option>
                <option value="signal">Send a signal to those enrolled</option>
              </SelectField>
            )}
            {(toEnrolled || types.length > 1) && (
              <SelectField
                label={toEnrolled ? "Signal" : "Entry signal"}
                hint="Each person gets this signal."
                value={type}
                onChange={({ target }) => setType(target.value)}
              >
                {types.map((one) => (
                  <option key={one} value={one}>
                    {signalTitles.of(one)}
                  </option>
                ))}
              </SelectField>
            )}
            <FileField label="CSV file" reading={reading} />
          </div>
        </Panel>
        <ParsedFileView reading={reading} consentHint="People who must not be contacted are left out">
          {unmapped.length > 0 && (
            <Panel title="Signal data for everyone">
              <div className={style.stack}>
                <MutedText>
                  The journey reads these fields, and no column provides them. Fill in any that it needs.
                </MutedText>
                <div className={style.fields}>{inputs}</div>
              </div>
            </Panel>
          )}
        </ParsedFileView>
        {file && (
          <>
            {file.consentColumns.length > 0 && (
              <Checkbox
                label="Record the file’s opt-outs"
                hint="Later broadcasts and journeys then leave these people out too. A blank or pending cell doesn’t unsubscribe anyone."
                checked={recordsOptOuts}
                onChange={({ target }) => setRecordsOptOuts(target.checked)}
              />
            )}
            {!toEnrolled && (
              <Checkbox
                label="Also enrol people who have already finished this journey"
                hint="The journey’s re-entry rule still applies."
                checked={again}
                onChange={({ target }) => setAgain(target.checked)}
              />
            )}
            <div className={style.buttons}>
              <Button look="primary" disabled={!reading.isReady || type === ""} onClick={() => setReviewing(true)}>
                Review
              </Button>
              <MutedText>Nothing is sent until you confirm.</MutedText>
            </div>
          </>
        )}
        <CliEquivalent>{`sojourn customer enrol ${journey === "" ? "JOURNEY" : shellQuote(journey)} people.csv${flags.join("")}`}</CliEquivalent>
      </div>
      {reviewing && (
        <EnrolmentRun file={request} campaign={campaign} missing={missing} back={() => setReviewing(false)} />
      )}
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
          <LoadingSkeleton />
        )
      ) : data.journeys.length > 0 ? (
        <EnrolForm place={place} journeys={data.journeys} />
      ) : (
        <Panel>
          <EmptyState
            title="No published journeys"
            action={
              <Link to={{ page: "journeys" }} className={buttonClass()}>
                Go to Journeys
              </Link>
            }
          >
            Publish a journey first, then come back to enrol people in it. To add people without a journey,{" "}
            <Link to={{ page: "customer-import" }}>import them</Link>.
          </EmptyState>
        </Panel>
      )}
    </Page>
  );
}
