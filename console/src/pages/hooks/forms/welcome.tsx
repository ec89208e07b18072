// Leads from a form to a journey that welcomes the people who confirm.
import { stringify } from "yaml";
import { Link, navigate } from "../../../routing";
import { call, callWrite, Journeys, refreshAll, toApiError, useApiQuery } from "../../../api";
import { clusterFeatureLevel } from "../../../api/access/session";
import type { FormDetails, Hook } from "../../../api/integrations/hooks";
import { createUnderFreeId } from "../../../api/journeys/journey-ids";
import { SignalCatalogue } from "../../../api/signals/catalogue";
import { zoneForNewJourney } from "../../../api/workspaces/workspaces";
import { Button, ErrorBox, Panel, ReadResult, useWrite } from "../../../components";
import { itemPaths, parsePlainValue, textOf, toStringList, valueAt } from "../../../document";
import { slugify } from "../../../document/ids";
import { prepareNewJourney } from "../../../document/new-journey";
import { currentUserName } from "../../../format/me";
import { NEUTRAL_OUTCOME } from "../../../document/outcomes";
import { FIRST_NAME_PATTERN, FULL_NAME_PATTERN } from "../../../format/person";
import { journeyTitle } from "../../../format/states";
import style from "./forms.module.css";
import { formTitle } from "./settings";

const MAX_JOURNEY_TITLE_CHARACTERS = 100;

interface WelcomeProps {
  workspace: string;
  hook: Hook;
  details: FormDetails;
}

function welcomeEmail({ form }: Hook) {
  const { fields = [], topics = [] } = form ?? {};
  const nameField =
    fields.find((name) => FIRST_NAME_PATTERN.test(name) || FULL_NAME_PATTERN.test(name)) ?? "first_name";
  return {
    to: "{{ customer.email }}",
    topic: topics[0],
    subject: "Welcome",
    text: `Hi {{ customer.${nameField} | default: "there" }},\n\nThanks for signing up.\n\nUnsubscribe (unsubscribe:)`,
  };
}

/** Returns the ID of the new draft. */
async function createWelcomeDraft({ workspace, hook, details }: WelcomeProps): Promise<string> {
  const title = Array.from(`Welcome to ${formTitle(hook)}`)
    .slice(0, MAX_JOURNEY_TITLE_CHARACTERS)
    .join("");
  const definition = {
    title,
    zone: await zoneForNewJourney(workspace),
    reentry: { mode: "never" },
    entry: [{ on: details.confirmedType, where: details.confirmedWhere || undefined }],
    stages: [{ stage: "welcomed", enter: [{ email: welcomeEmail(hook) }], end: NEUTRAL_OUTCOME }],
  };
  return createUnderFreeId(workspace, slugify(title, "journey"), async (journey) => {
    const text = prepareNewJourney(stringify({ journey, ...definition }, { lineWidth: 0 }), clusterFeatureLevel());
    const { saved } = await callWrite(Journeys.method.putDraft, { workspace, journey, text, actor: currentUserName() });
    return saved ? journey : undefined;
  });
}

/** Whether a journey starts with a confirmation, and its filter names this form or none. */
function startsOnConfirmation(text: string, { hook, details }: WelcomeProps): boolean {
  const root = parsePlainValue(text) ?? null;
  return itemPaths(root, ["entry"]).some((entry) => {
    const filter = textOf(valueAt(root, [...entry, "where"]));
    const isForThisForm = !filter.includes("signal.data.form") || filter.split(/["']/).includes(hook.name);
    return isForThisForm && toStringList(valueAt(root, [...entry, "on"])).includes(details.confirmedType);
  });
}

async function findWelcomeJourneys(form: WelcomeProps, signal: AbortSignal) {
  const { workspace, details } = form;
  const { types } = await call(SignalCatalogue.method.listTypes, { workspace }, signal);
  const users = types.find(({ type }) => type === details.confirmedType)?.journeys ?? [];
  const versions = await Promise.all(users.map((journey) => call(Journeys.method.get, { workspace, journey }, signal)));
  return versions.flatMap(({ text, journey }) => (journey && startsOnConfirmation(text, form) ? journey : []));
}

export function WelcomePanel(form: WelcomeProps) {
  const read = useApiQuery(
    ["welcome journeys", form.workspace, form.hook.name],
    (signal) => findWelcomeJourneys(form, signal),
    { every: false },
  );
  const create = useWrite(async () => {
    navigate({ page: "builder", draft: await createWelcomeDraft(form), at: "welcomed" });
    void refreshAll();
  }, toApiError);
  return (
    <Panel title={form.hook.form?.singleOptIn ? "After signing up" : "After confirming"}>
      <ReadResult read={read} lines={2}>
        {(journeys) =>
          journeys.length > 0 ? (
            <div className={style.stack}>
              <p>These journeys are set to start when someone subscribes:</p>
              {journeys.map((journey) => (
                <p key={journey.name}>
                  <Link to={{ page: "journey", name: journey.name }}>{journeyTitle(journey)}</Link>
                </p>
              ))}
            </div>
          ) : (
            <div className={style.stack}>
              <p>People who subscribe can get your broadcasts. To greet or tag them right away, publish a journey.</p>
              <div>
                <Button needs="journeys.draft" look="primary" disabled={create.busy} onClick={create.submit}>
                  Create a welcome journey
                </Button>
              </div>
              {create.error && <ErrorBox error={create.error} />}
            </div>
          )
        }
      </ReadResult>
    </Panel>
  );
}
