// Leads from a form to a journey that welcomes the people who confirm.
import { stringify } from "yaml";
import { Link, navigate } from "../../../routing";
import { call, callWrite, Journeys, refreshAll, toApiError, useApiQuery } from "../../../api";
import type { FormDetails, Hook } from "../../../api/integrations/hooks";
import { createUnderFreeId } from "../../../api/journeys/journey-ids";
import { Templates } from "../../../api/messaging/templates";
import { SignalCatalogue } from "../../../api/signals/catalogue";
import { zoneForNewJourney } from "../../../api/workspaces/workspaces";
import { Button, ErrorBox, Panel, ReadResult, useWrite } from "../../../components";
import { itemPaths, parsePlainValue, textOf, toStringList, valueAt } from "../../../document";
import { slugify } from "../../../document/ids";
import { currentUserName } from "../../../format/me";
import { NEUTRAL_OUTCOME } from "../../../document/outcomes";
import { finishedWelcomeDesign } from "../../../email/designs/designs";
import { printTemplate } from "../../../email/draft";
import { designedTemplate, loadStarterContext } from "../../../email/starter";
import { nameFromSubject } from "../../../email/template-name";
import { clientSideError, OperationError } from "../../../format/api-error";
import { journeyTitle } from "../../../format/states";
import style from "./forms.module.css";
import { formTitle } from "./settings";

const MAX_JOURNEY_TITLE_CHARACTERS = 100;
const NEW_SUBSCRIBER_TRIGGER = "email.subscription.started";

interface WelcomeProps {
  workspace: string;
  hook: Hook;
  details: FormDetails;
}

/** Saves the Welcome design in the workspace's brand, and returns the template's name. */
async function createWelcomeTemplate({ workspace, hook }: WelcomeProps, title: string): Promise<string> {
  // A new subscriber has only the form's fields to be greeted by.
  const context = { ...(await loadStarterContext(workspace)), attributes: hook.form?.fields ?? [] };
  const text = printTemplate(designedTemplate(context, finishedWelcomeDesign));

  const { templates } = await call(Templates.method.list, { workspace });
  const name = nameFromSubject(
    title,
    templates.map((template) => template.name),
  );
  const request = { workspace, name, text, expectedRevision: 0n, actor: currentUserName() };
  const { saved } = await callWrite(Templates.method.put, request);
  if (!saved) throw new OperationError(clientSideError("Someone has just used the email’s name", "Try again."));
  return name;
}

/** Returns the ID of the new draft. */
async function createWelcomeDraft(form: WelcomeProps): Promise<string> {
  const { workspace, hook, details } = form;
  const title = Array.from(`Welcome to ${formTitle(hook)}`)
    .slice(0, MAX_JOURNEY_TITLE_CHARACTERS)
    .join("");
  const template = await createWelcomeTemplate(form, title);
  const email = { to: "{{ customer.email }}", topic: hook.form?.topics[0], template };
  const definition = {
    title,
    zone: await zoneForNewJourney(workspace),
    reentry: { mode: "never" },
    entry: [{ on: details.confirmedType, where: details.confirmedWhere || undefined }],
    stages: [{ stage: "welcomed", enter: [{ email }], end: NEUTRAL_OUTCOME }],
  };
  return createUnderFreeId(workspace, slugify(title, "journey"), async (journey) => {
    const text = stringify({ journey, ...definition }, { lineWidth: 0 });
    const { saved } = await callWrite(Journeys.method.putDraft, { workspace, journey, text, actor: currentUserName() });
    return saved ? journey : undefined;
  });
}

/** Whether a journey starts with a confirmation or a new subscription, and its filter lets this form's pass. */
function startsOnConfirmation(text: string, { hook, details }: WelcomeProps): boolean {
  const root = parsePlainValue(text) ?? null;
  const triggers = [details.confirmedType, NEW_SUBSCRIBER_TRIGGER];
  return itemPaths(root, ["entry"]).some((entry) => {
    const filter = textOf(valueAt(root, [...entry, "where"]));
    const namesThisForm = filter.split(/["']/).includes(hook.name);
    // The welcome series leaves out the forms that have their own welcome, as `!(… signal.data.form in […])`.
    const isForThisForm = !filter.includes("signal.data.form") || namesThisForm !== filter.startsWith("!(");
    return isForThisForm && toStringList(valueAt(root, [...entry, "on"])).some((type) => triggers.includes(type));
  });
}

async function findWelcomeJourneys(form: WelcomeProps, signal: AbortSignal) {
  const { workspace, details } = form;
  const { types } = await call(SignalCatalogue.method.listTypes, { workspace }, signal);
  const triggers = types.filter(({ type }) => type === details.confirmedType || type === NEW_SUBSCRIBER_TRIGGER);
  const users = [...new Set(triggers.flatMap(({ journeys }) => journeys))];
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
              <p>
                People who subscribe can get your broadcasts. To greet or tag them right away, publish a journey, or
                switch on the <Link to={{ page: "new-journey", name: "welcome_series" }}>welcome series</Link>.
              </p>
              <div>
                <Button needs="journeys.publish" look="primary" disabled={create.busy} onClick={create.submit}>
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
