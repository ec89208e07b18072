// Offers the starter journeys on a blank canvas.
import { applyChanges, parsePlainValue, setAtPath, textOf, valueAt } from "../../../document";
import { duplicateJourney } from "../../../document/duplicate";
import { firstUnusedId, slugify } from "../../../document/ids";
import { prepareNewJourney } from "../../../document/new-journey";
import { ErrorBox, useWrite } from "../../../components";
import { OperationError } from "../../../format/api-error";
import { currentUserName } from "../../../format/me";
import { pluralise } from "../../../format/numbers";
import { call, callWrite, queryKeyOf, queryClient, toApiError } from "../../../api";
import { Templates } from "../../../api/messaging/templates";
import type { Edit } from "../edits";
import { BLANK_TITLE } from "../gestures";
import { useCan } from "../../../api/access/can";
import { clusterFeatureLevel } from "../../../api/access/session";
import style from "./starters.module.css";
import { type Starter, starters, withoutLiquid } from "./starters";

async function saveTemplate(workspace: string, name: string, text: string) {
  const request = { workspace, name, text, expectedRevision: 0n, actor: currentUserName() };
  try {
    await callWrite(Templates.method.put, request);
  } catch (error) {
    if (!(error instanceof OperationError) || error.apiError.cause !== "earlier_version") throw error;
    await callWrite(Templates.method.put, { ...request, text: withoutLiquid(text) });
  }
}

/** Saves the starter's templates that the workspace lacks, and returns how many. Existing ones are never replaced. */
async function addTemplates(workspace: string, starter: Starter): Promise<number> {
  const { templates } = await call(Templates.method.list, { workspace });
  const missing = starter.templates.filter(({ name }) => !templates.some((saved) => saved.name === name));
  for (const template of missing) {
    // One at a time, because the layout must exist first.
    // oxlint-disable-next-line no-await-in-loop
    await saveTemplate(workspace, template.name, template.text);
  }
  await queryClient.invalidateQueries({ queryKey: queryKeyOf(Templates.method.list, { workspace }) });
  return missing.length;
}

/** Replaces the blank journey, but keeps its time zone and a name that has already been typed. */
const applyStarter =
  (starter: Starter, takenIds: readonly string[], notice: string): Edit =>
  (text) => {
    const typed = textOf(valueAt(parsePlainValue(text), ["title"]));
    const title = typed === "" || typed === BLANK_TITLE ? starter.title : typed;
    const source = prepareNewJourney(starter.text, clusterFeatureLevel());
    const copy = duplicateJourney(source, firstUnusedId(slugify(title, "journey"), takenIds), title);
    const zone = valueAt(parsePlainValue(copy), ["zone"]) ?? valueAt(parsePlainValue(text), ["zone"]);
    const insert = zone === undefined ? copy : applyChanges(copy, setAtPath(copy, ["zone"], zone));
    return { changes: [{ from: 0, to: text.length, insert }], notice };
  };

const TEMPLATES_SKIPPED_NOTE = " Its email templates were not added, because you cannot save templates.";

interface StarterGalleryProps {
  workspace: string;
  takenIds: readonly string[];
  act: (edit: Edit) => void;
  setTests: (tests: string) => void;
}

export default function StarterGallery({ workspace, takenIds, act, setTests }: StarterGalleryProps) {
  const savesTemplates = useCan("journeys.publish");
  const { run, busy, input, error } = useWrite(async (starter: Starter) => {
    const added = savesTemplates ? await addTemplates(workspace, starter) : 0;
    const also = added === 0 ? "" : `, and added ${pluralise(added, "email template")} for you to edit`;
    act(
      applyStarter(
        starter,
        takenIds,
        `Started from ${starter.title}${also}.${savesTemplates ? "" : TEMPLATES_SKIPPED_NOTE}`,
      ),
    );
    setTests(starter.tests);
  }, toApiError);
  return (
    <section className={style.gallery} aria-label="Starter journeys">
      <h2>Or start from a ready-made journey</h2>
      <ul>
        {starters.map((starter) => (
          <li key={starter.id}>
            <button type="button" disabled={busy} onClick={() => run(starter)}>
              <b>{starter.title}</b>
              <span>{busy && input === starter ? "Adding its email templates…" : starter.description}</span>
            </button>
          </li>
        ))}
      </ul>
      {error && <ErrorBox error={error} />}
    </section>
  );
}
