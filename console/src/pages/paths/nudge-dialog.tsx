// Explains the journey that nudges the customers who stop at a step, and opens it.
import { useCan } from "../../routing";
import { rememberNudgeOrigin } from "../../routing/nudge-origin";
import { ConfirmDialog, ReadResult } from "../../components";
import { useRead } from "../../api";
import { usePathDraft } from "../../api/analytics/paths";
import { Templates } from "../../api/messaging/templates";
import { firstUnusedId } from "../../document/ids";
import { formatDuration } from "../../format/times";
import { GenerationWarnings, openGeneratedJourney } from "./generated-journey";
import { formatShare } from "./names";
import type { NudgeDialogProps } from "./nudge-button";
import style from "./paths.module.css";

/** Stands for the email's template until the journey has an ID. */
const TEMPLATE_PLACEHOLDER = "unsaved_nudge_email";
/** The generated journey's stage that sends the email. */
const EMAIL_STAGE = "nudged";

export default function NudgeDialog({ place, names, step, goal, entrySignal, close }: NudgeDialogProps) {
  const { workspace } = place;
  const title = `Nudge after ${names.title(step)}`;
  // For someone who may not save templates, the journey has the email's text itself.
  const maySaveTemplate = useCan("journeys.publish");
  const read = usePathDraft(place, goal, { nudge: { step, template: maySaveTemplate ? TEMPLATE_PLACEHOLDER : "" } });
  const saved = useRead(Templates.method.list, { workspace }, { when: maySaveTemplate });
  const takenNames = saved.data?.templates.map(({ name }) => name) ?? [];

  // The template is named after the journey. Like a starter's, it is saved only when it is edited or published.
  const textForId = (journey: string) =>
    (read.data?.text ?? "")
      .replace(TEMPLATE_PLACEHOLDER, firstUnusedId(journey, takenNames))
      .replace(/^stages:/m, `  - { on: [${entrySignal}] } # for those who had already stopped\nstages:`);
  const open = async () => {
    rememberNudgeOrigin(workspace, await openGeneratedJourney(workspace, title, textForId, EMAIL_STAGE), place);
  };

  return (
    <ConfirmDialog
      title={title}
      verb="Open journey"
      ready={read.data?.nudge !== undefined && (!maySaveTemplate || saved.data !== undefined)}
      close={close}
      act={open}
      done="Draft saved"
    >
      <ReadResult read={read} lines={5}>
        {({ nudge, warnings, warningCodes }) =>
          nudge && (
            <>
              <ol className={style.plan}>
                <li>
                  Start when a new or returning customer reaches <b>{names.title(step)}</b>. Once it is published, you
                  can add those who have already stopped from this map.
                </li>
                <li>
                  Wait <b>{formatDuration(Number(nudge.waitSeconds))}</b>.
                  {nudge.continued > 0n &&
                    ` Of those who continue, ${formatShare(Number(nudge.continuedInTime), Number(nudge.continued))} have done so by then.`}
                </li>
                <li>
                  End if the customer continues.
                  <details className={style.note}>
                    <summary>What counts as continuing</summary>
                    {nudge.laterSteps.map(names.title).join(", ")}. To leave out a step, hide it on the map.
                  </details>
                </li>
                <li>Otherwise, send one email, at most once in 30 days.</li>
                <li>
                  Hold back {nudge.holdoutPercent}%, so that the journey’s page can show whether the email helps
                  customers reach {goal === undefined ? "the next step" : <b>{names.title(goal)}</b>}.
                </li>
              </ol>
              <GenerationWarnings place={place} warnings={warnings} warningCodes={warningCodes} />
            </>
          )
        }
      </ReadResult>
      <p className={style.note}>
        You can edit the email before you publish. Imported history starts no nudge by itself.
      </p>
    </ConfirmDialog>
  );
}
