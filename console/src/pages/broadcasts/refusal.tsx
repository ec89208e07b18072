// Says why a reviewed broadcast cannot be sent, and offers the remedies.
import { useState } from "react";
import type { AudienceReach } from "../../api/audiences/audiences";
import { saveConsentRequirement } from "../../api/messaging/consent";
import { Button, ConfirmDialog, Notice, useActorFields } from "../../components";
import { RecordConsentDialog } from "../../consent/record-dialog";
import { Link } from "../../routing";
import style from "./broadcasts.module.css";

function LeaveOutDialog({ workspace, close }: { workspace: string; close: () => void }) {
  const who = useActorFields({ why: false });
  return (
    <ConfirmDialog
      title="Send only to subscribers"
      verb="Save setting"
      needs={who.needs}
      close={close}
      act={() => saveConsentRequirement(workspace, "broadcasts", who.actor())}
      done="Consent setting saved"
    >
      <p>People who were never asked are then left out of all broadcasts, including those that are scheduled.</p>
      {who.fields}
    </ConfirmDialog>
  );
}

interface RefusalNoticeProps {
  workspace: string;
  /** The code of the review's `refusal`. */
  code: string;
  reach: AudienceReach;
}

export function RefusalNotice({ workspace, code, reach }: RefusalNoticeProps) {
  const [dialog, setDialog] = useState<"record" | "leave out">();
  const close = () => setDialog(undefined);
  const isUndecided = code === "consent_undecided";
  const lacksConsent = isUndecided || reach.excluded.some((reason) => reason.code === "no_consent");
  return (
    <>
      <Notice tone="bad">
        {isUndecided
          ? "Since the upgrade, broadcasts go only to subscribers. Decide what happens to the people who were never asked."
          : "This broadcast would reach nobody, so it can’t be sent."}
        {lacksConsent && (
          <>
            {" "}
            If they agreed somewhere else, record their consent. To send without consent, change the{" "}
            <Link to={{ page: "settings", part: "messaging" }}>messaging settings</Link>.
          </>
        )}
      </Notice>
      {lacksConsent && (
        <div className={style.buttons}>
          <Button needs="executions.act" small onClick={() => setDialog("record")}>
            Record consent for a list…
          </Button>
          {isUndecided && (
            <Button needs="workspace.write" small onClick={() => setDialog("leave out")}>
              Leave them out…
            </Button>
          )}
        </div>
      )}
      {dialog === "record" && <RecordConsentDialog workspace={workspace} close={close} />}
      {dialog === "leave out" && <LeaveOutDialog workspace={workspace} close={close} />}
    </>
  );
}
