// One audience: its definition, its members, and what can be done with them.
import { useState } from "react";
import { navigate, Link, useCan, type WorkspaceRoute } from "../../routing";
import { callWrite, refreshAll, useRead } from "../../api";
import { audienceTitle } from "../../api/audiences/audience-list";
import { type Audience, Audiences } from "../../api/audiences/audiences";
import { changeMemberTags, useCanChangeTags, useTagSuggestions } from "../../api/customers/tags";
import { useWording } from "../../api/signals/wording";
import { useTitleLookup } from "../../api/journeys/titles";
import {
  CliEquivalent,
  Button,
  buttonClass,
  ConfirmDialog,
  Menu,
  Page,
  Panel,
  ReadResult,
  Time,
  useActorFields,
  useDeveloperMode,
} from "../../components";
import { ChangeTagsDialog, type TagOperation } from "../../components/tags";
import { audienceLabel } from "../../document/measure";
import { pluralise } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import { formatDuration } from "../../format/times";
import style from "./audiences.module.css";
import { AudienceFaults } from "./faults";
import { MembersPanel } from "./members";
import { StartJourneyDialog } from "../../enrolment/start-journey";
import { ComputingTag, IncompleteNotice, isReady, AudienceUsage } from "./status";
import { MembershipExplainer } from "./why";

interface Props {
  workspace: string;
  audience: Audience;
}

function AudienceDefinition({ workspace, audience }: Props) {
  const titles = useTitleLookup(workspace);
  const wording = useWording(workspace, undefined);
  const isDeveloper = useDeveloperMode();
  const settle = Number(audience.settleSeconds);
  return (
    <Panel title="Definition">
      <dl className={style.details}>
        {audience.description !== "" && (
          <>
            <dt>Description</dt>
            <dd>{audience.description}</dd>
          </>
        )}
        <dt>Condition</dt>
        <dd title={isDeveloper ? audience.when : undefined}>{audienceLabel(audience.when, wording)}</dd>
        <dt>Used by</dt>
        <dd>
          <AudienceUsage audience={audience} titles={titles} />
        </dd>
        <dt>Journeys react</dt>
        <dd>{settle === 0 ? "Immediately" : `Once a change has lasted ${formatDuration(settle)}`}</dd>
        <dt>Saved</dt>
        <dd>
          <Time at={audience.savedAt} /> by {audience.actor}
        </dd>
      </dl>
    </Panel>
  );
}

function DeleteDialog({ workspace, audience, close }: Props & { close: () => void }) {
  const who = useActorFields({ why: false });
  const title = audienceTitle(audience);
  const isUsed = audience.journeys.length > 0 || audience.broadcast !== "";
  const submit = async () => {
    await callWrite(Audiences.method.delete, { workspace, name: audience.name, actor: who.actor() });
    navigate({ page: "audiences" }, true);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      danger
      title={`Delete ${title}?`}
      verb="Delete audience"
      ready={!isUsed}
      needs={who.needs}
      close={close}
      act={submit}
      done={`${title} deleted`}
    >
      <p>
        {isUsed
          ? "This audience cannot be deleted while a journey or an unfinished broadcast uses it."
          : "The definition is deleted permanently. Its members remain customers."}
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

function TagMembersDialog({ workspace, audience, ...dialog }: Props & { operation: TagOperation; close: () => void }) {
  const suggestions = useTagSuggestions(workspace);
  return (
    <ChangeTagsDialog
      {...dialog}
      whose={pluralise(audience.members, "member")}
      suggestions={suggestions}
      apply={(change) => changeMemberTags(workspace, audience.name, change)}
    >
      <p>Customers who join later are not affected. Keep this page open until the change is done.</p>
    </ChangeTagsDialog>
  );
}

type AudienceRoute = Extract<WorkspaceRoute, { page: "audience" }>;

function AudienceView({ place }: { place: AudienceRoute }) {
  const { workspace, name } = place;
  const [isComputing, setComputing] = useState(false);
  const read = useRead(Audiences.method.get, { workspace, name }, { every: isComputing ? 1_000 : 5_000 });
  const audience = read.data?.audience;
  if (audience && isComputing === isReady(audience)) setComputing(!isComputing);
  const [dialog, setDialog] = useState<"start" | "delete" | TagOperation>();
  const close = () => setDialog(undefined);
  const seesCustomers = useCan("executions.read");
  const mayPublish = useCan("journeys.publish");
  const mayTag = useCanChangeTags() && audience !== undefined && isReady(audience);
  const title = audience ? audienceTitle(audience) : humaniseId(name);
  const explain = (customer: string) => navigate({ ...place, customer: customer || undefined }, true);
  return (
    <Page
      title={title}
      named={title}
      beside={audience && (isReady(audience) ? pluralise(audience.members, "member") : <ComputingTag />)}
      actions={
        audience && (
          <>
            <Link to={{ page: "audience-editor", name }} className={buttonClass()}>
              Edit
            </Link>
            {mayPublish && (
              <>
                <Button needs="executions.act" disabled={!isReady(audience)} onClick={() => setDialog("start")}>
                  Start a journey…
                </Button>
                <Link
                  to={{ page: "new-broadcast", audience: name, step: "message" }}
                  className={buttonClass({ look: "primary" })}
                >
                  Send a broadcast
                </Link>
              </>
            )}
            <Menu
              label="More actions"
              items={[
                { label: "Show members’ records", to: { page: "executions", filter: { audience: [name] } } },
                { label: "Show members’ paths", to: { page: "paths", audience: name } },
                mayTag && { label: "Add tag to members…", run: () => setDialog("add") },
                mayTag && { label: "Remove tag from members…", run: () => setDialog("remove") },
                { label: "Delete…", danger: true, needs: "journeys.publish", run: () => setDialog("delete") },
              ]}
            />
          </>
        )
      }
    >
      <IncompleteNotice shards={read.data?.missingShards} />
      {read.data && <AudienceFaults workspace={workspace} saved={read.data} />}
      <ReadResult read={read}>
        {() =>
          audience && (
            <>
              <div className={style.columns}>
                <AudienceDefinition workspace={workspace} audience={audience} />
                {seesCustomers && (
                  <MembershipExplainer workspace={workspace} name={name} typed={place.customer ?? ""} type={explain} />
                )}
              </div>
              {seesCustomers && <MembersPanel workspace={workspace} audience={audience} />}
              <CliEquivalent>{`sojourn audience members ${audience.name}`}</CliEquivalent>
              {dialog === "start" && <StartJourneyDialog workspace={workspace} audience={audience} close={close} />}
              {(dialog === "add" || dialog === "remove") && (
                <TagMembersDialog workspace={workspace} audience={audience} operation={dialog} close={close} />
              )}
              {dialog === "delete" && <DeleteDialog workspace={workspace} audience={audience} close={close} />}
            </>
          )
        }
      </ReadResult>
    </Page>
  );
}

export default function AudiencePage({ place }: { place: AudienceRoute }) {
  return <AudienceView key={`${place.workspace}/${place.name}`} place={place} />;
}
