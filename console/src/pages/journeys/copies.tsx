// Reusing a version: restoring it, or duplicating it as a new journey.
import { Suspense, lazy, useRef, useState } from "react";
import { navigate } from "../../routing";
import { slugify } from "../../document/ids";
import { ConfirmDialog, ErrorBox, TextField, useActorFields } from "../../components";
import { MigrationOffer } from "../../components/migration";
import { currentUserName } from "../../format/me";
import { OperationError } from "../../format/api-error";
import { type GetJourneyResponse, Journeys, JourneyState, callWrite, refreshAll, toApiError, useRead } from "../../api";
import { useStageTitles } from "../../api/journeys/journey";
import { createUnderFreeId } from "../../api/journeys/journey-ids";
import { useMigration } from "../../api/journeys/migrations";

const RestoredEmails = lazy(() => import("./restored-emails"));

interface Props {
  workspace: string;
  title: string;
  /** The version that is shown. */
  source: GetJourneyResponse;
  close: () => void;
}

/** A rollback is a restore that also migrates the customers in progress, unless the user declines. */
export function RestoreVersionDialog({ workspace, title, source, close, rollback }: Props & { rollback?: boolean }) {
  const who = useActorFields({ why: false });
  const { text, version, journey } = source;
  const name = journey?.name ?? "";
  // The version that was live when the dialog opened: one published since then must not be replaced unseen.
  const [live] = useState(journey?.liveVersion);
  const isOccupied = journey?.versions.some((one) => one.version === live && one.active > 0n);
  const sources = live !== undefined && isOccupied ? [live] : [];
  const migration = useMigration({ workspace, journey: name, sources, to: version, initiallyOn: rollback });
  const stageTitle = useStageTitles(workspace, name, [live, version]);
  const plan = useRead(Journeys.method.planPublish, { workspace, text, version }, { every: false });
  const isPublished = useRef(false);
  const submit = async () => {
    const actor = who.actor();
    if (!isPublished.current)
      await callWrite(Journeys.method.publish, { workspace, text, version, actor, expectedLive: live });
    isPublished.current = true;
    const done = `Version ${version} is live again, but its migration may not have started.`;
    const batch = migration.isOn ? await migration.start(actor, `Return to version ${version}`, done) : undefined;
    await refreshAll();
    if (batch === undefined) navigate({ page: "journey", workspace, name }, true);
    else navigate({ page: "batches", workspace, number: batch });
  };
  return (
    <ConfirmDialog
      wide={migration.isOffered}
      title={rollback ? `Roll ${title} back to version ${version}` : `Restore version ${version} of ${title}`}
      verb={rollback ? "Roll back" : `Restore version ${version}`}
      ready={migration.isReady && (plan.data ?? plan.error) !== undefined}
      needs={[...migration.needs, ...who.needs]}
      close={close}
      act={submit}
      done={`Version ${version} is live again`}
    >
      <div>
        <p>
          Version {version} replaces version {live} for new entries.
          {!migration.isOn && " Customers in progress stay on their current version."}
        </p>
        {migration.isOffered && (
          <MigrationOffer {...migration.form} title={stageTitle} label={`Migrate the customers on version ${live}`} />
        )}
      </div>
      {plan.error && !plan.data && (
        <>
          <p>The emails of version {version} are restored too, but the changes could not be listed.</p>
          <ErrorBox error={plan.error} again={plan.again} />
        </>
      )}
      <Suspense>
        {plan.data && <RestoredEmails workspace={workspace} source={source} changes={plan.data.emailChanges} />}
      </Suspense>
      {journey?.state !== JourneyState.ACTIVE && (
        <p>The journey is not active, and restoring a version does not activate it.</p>
      )}
      {who.fields}
    </ConfirmDialog>
  );
}

export function DuplicateJourneyDialog({ workspace, title, source, close }: Props) {
  const [typed, setTyped] = useState(`${title} copy`);
  const name = typed.trim();
  const create = async () => {
    // The YAML parser is only loaded when it is needed.
    const { duplicateJourney } = await import("../../document/duplicate");
    return createUnderFreeId(workspace, slugify(name, "journey"), async (id) => {
      const text = duplicateJourney(source.text, id, name);
      const request = { workspace, journey: id, text, tests: source.tests, actor: currentUserName() };
      return (await callWrite(Journeys.method.putDraft, request)).saved ? id : undefined;
    });
  };
  const submit = async () => {
    const draft = await create().catch((error: unknown) => {
      throw error instanceof OperationError ? error : new OperationError(toApiError(error));
    });
    void refreshAll();
    navigate({ page: "builder", workspace, draft });
  };
  return (
    <ConfirmDialog
      title={`Duplicate ${title}`}
      verb="Duplicate"
      needs={name === "" ? ["a name"] : []}
      close={close}
      act={submit}
      done={`Created a draft of ${name}`}
    >
      <TextField data-first label="Name" value={typed} onChange={({ target }) => setTyped(target.value)} />
      <p>Version {source.version} and its tests are copied to a new draft. Nobody enters it until you publish it.</p>
      {/\btemplate"?:/.test(source.text) && (
        <p>The copy shares its email templates with the original, as they are today.</p>
      )}
    </ConfirmDialog>
  );
}
