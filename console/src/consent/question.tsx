// Asks which messages need consent, on the pages where customers first arrive, until someone has answered.
import { useState } from "react";
import { useRead } from "../api";
import { useCan } from "../api/access/can";
import { type ConsentRequirement, saveConsentRequirement } from "../api/messaging/consent";
import { Templates } from "../api/messaging/templates";
import { announce, Button, ErrorBox, Panel, useActorFields, useWrite } from "../components";
import { Link } from "../routing";
import style from "./consent.module.css";
import { RecordConsentDialog } from "./record-dialog";
import { RequirementFields } from "./requirement-fields";

function QuestionPanel({ workspace }: { workspace: string }) {
  const who = useActorFields({ why: false });
  const [requirement, setRequirement] = useState<ConsentRequirement>("broadcasts");
  const [isRecording, setRecording] = useState(false);
  const save = useWrite(async () => {
    await saveConsentRequirement(workspace, requirement, who.actor());
    announce("Consent setting saved");
  });
  return (
    <Panel title="Which messages need consent?">
      <form className={style.stack} onSubmit={save.submit}>
        <p>
          Until you choose, people who were never asked get your broadcasts too. You can change your choice later in the{" "}
          <Link to={{ page: "settings", part: "messaging" }}>messaging settings</Link>.
        </p>
        <RequirementFields
          workspace={workspace}
          value={requirement}
          choose={setRequirement}
          onRecordConsent={() => setRecording(true)}
        />
        {who.fields}
        {save.error && <ErrorBox error={save.error} />}
        <div className={style.buttons}>
          <Button type="submit" disabled={save.busy || who.needs.length > 0}>
            Use this setting
          </Button>
        </div>
      </form>
      {isRecording && <RecordConsentDialog workspace={workspace} close={() => setRecording(false)} />}
    </Panel>
  );
}

export function ConsentQuestion({ workspace }: { workspace: string }) {
  const canAnswer = useCan("workspace.write");
  const { data } = useRead(Templates.method.getContactPolicy, { workspace }, { every: 30_000, when: canAnswer });
  const isUnanswered = data !== undefined && !data.policy?.requireConsent;
  return canAnswer && isUnanswered && <QuestionPanel workspace={workspace} />;
}
