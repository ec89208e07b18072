// Offers to switch on a ready journey whose draft was saved on an earlier visit.
import type { ReadyJourney } from "../../../api/journeys/ready";
import { Button, buttonClass, ErrorBox, Icon, Panel, useActorFields } from "../../../components";
import { Link, useCan } from "../../../routing";
import { AttachmentHostsNote } from "./attachment-hosts";
import type { ExistingJourney } from "./availability";
import style from "./ready.module.css";
import { Findings, switchOnLabel } from "./set-up";
import type { SwitchOnState } from "./use-switch-on";

interface SavedDraftProps {
  journey: ReadyJourney;
  draft: ExistingJourney;
  state: SwitchOnState;
  createAnother: () => void;
}

export function SavedDraft({ journey, draft, state, createAnother }: SavedDraftProps) {
  const { findings, busy } = state;
  const who = useActorFields({ why: false });
  const hosts = journey.missingAttachmentHosts;
  const mayAllowHosts = useCan("workspace.write");
  const isReady = !busy && who.needs.length === 0 && (mayAllowHosts || hosts.length === 0);
  const switchOn = () => state.switchOn({ draft: draft.name, answers: {}, actor: who.actor(), hosts, seen: [] });

  return (
    <Panel title="You already have a draft of this journey">
      <div className={style.form}>
        <p>Switching on publishes the draft as you saved it.</p>
        {who.fields}
        <AttachmentHostsNote hosts={hosts} mayAllow={mayAllowHosts} />
        {findings.length > 0 && <Findings findings={findings} />}
        {state.error && <ErrorBox error={state.error} />}
        <div className={style.buttons}>
          {!findings.some(({ isError }) => isError) && (
            <Button needs="journeys.publish" look="primary" disabled={!isReady} onClick={switchOn}>
              <Icon name="play" size={14} />
              {switchOnLabel(state)}
            </Button>
          )}
          <Link to={draft.route} className={buttonClass()}>
            Open the draft
          </Link>
          {findings.length === 0 && (
            <Button disabled={busy} onClick={createAnother}>
              Set up another copy
            </Button>
          )}
        </div>
      </div>
    </Panel>
  );
}
