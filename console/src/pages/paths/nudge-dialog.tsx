// Explains the journey that nudges the customers who stop at a step, and opens it.
import { useRef } from "react";
import { useCan } from "../../routing";
import { rememberNudgeOrigin } from "../../routing/nudge-origin";
import { ConfirmDialog, ReadResult } from "../../components";
import { callWrite } from "../../api";
import { usePathDraft } from "../../api/analytics/paths";
import { Templates } from "../../api/messaging/templates";
import { firstUnusedId, slugify } from "../../document/ids";
import { newEmailText } from "../../email/new-email";
import { currentUserName } from "../../format/me";
import { formatDuration } from "../../format/times";
import { GenerationWarnings, openGeneratedJourney } from "./generated-journey";
import { formatShare } from "./names";
import type { NudgeDialogProps } from "./nudge-button";
import style from "./paths.module.css";

/** Stands for the email's template until that has been saved and has a name. */
const TEMPLATE_PLACEHOLDER = "unsaved_nudge_email";
/** The generated journey's stage that sends the email. */
const EMAIL_STAGE = "nudged";

/** Saves a new email in the workspace's brand, and returns its name. */
async function saveNudgeEmail(workspace: string, wanted: string, taken: readonly string[] = []): Promise<string> {
  const name = firstUnusedId(wanted, taken);
  const text = await newEmailText(workspace, {
    subject: "Can we help?",
    paragraphs: [
      "You can pick up where you left off at any time.",
      "If something got in the way, just reply to this email.",
    ],
  });
  const request = { workspace, name, text, expectedRevision: 0n, actor: currentUserName() };
  const { saved } = await callWrite(Templates.method.put, request);
  return saved ? name : saveNudgeEmail(workspace, wanted, [...taken, name]);
}

export default function NudgeDialog({ place, names, step, goal, entrySignal, close }: NudgeDialogProps) {
  const { workspace } = place;
  const title = `Nudge after ${names.title(step)}`;
  // For someone who may not save templates, the journey has the email's text itself.
  const maySaveTemplate = useCan("journeys.publish");
  const read = usePathDraft(place, goal, { nudge: { step, template: maySaveTemplate ? TEMPLATE_PLACEHOLDER : "" } });
  const template = useRef("");

  const open = async () => {
    if (maySaveTemplate) template.current ||= await saveNudgeEmail(workspace, slugify(title, "nudge"));
    const text = (read.data?.text ?? "")
      .replace(TEMPLATE_PLACEHOLDER, template.current)
      .replace(/^stages:/m, `  - { on: [${entrySignal}] } # for those who had already stopped\nstages:`);
    rememberNudgeOrigin(workspace, await openGeneratedJourney(workspace, title, text, EMAIL_STAGE), place);
  };

  return (
    <ConfirmDialog
      title={title}
      verb="Open journey"
      ready={read.data?.nudge !== undefined}
      close={close}
      act={open}
      done="Draft saved"
    >
      <ReadResult read={read} lines={5}>
        {({ nudge, warnings }) =>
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
              <GenerationWarnings place={place} warnings={warnings} />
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
