// The contact policy: consent, topics, frequency caps, quiet hours, other channels and the country of phone numbers.
import { useState } from "react";
import {
  announce,
  Button,
  ErrorBox,
  Notice,
  Panel,
  MutedText,
  SelectField,
  ReadResult,
  Time,
  useActorFields,
  useWrite,
} from "../../components";
import { LeaveGuard } from "../../components/unsaved-changes";
import { toSentence } from "../../format/states";
import { OperationError, clientSideError } from "../../format/api-error";
import { call, callWrite, Journeys, queryKeyOf, queryClient, toApiError, useRead } from "../../api";
import { defaultConsentRequirement } from "../../api/messaging/consent";
import { type ContactPolicy, Templates } from "../../api/messaging/templates";
import { useCan } from "../../api/access/can";
import { RecordConsentDialog } from "../../consent/record-dialog";
import { RequirementFields } from "../../consent/requirement-fields";
import { countries } from "./countries";
import { type Policy, readPolicy, writePolicy } from "./policy";
import { TopicsPanel } from "./topics";
import { TrackingPanel } from "./tracking";
import shared from "./access.module.css";
import { Channels, FrequencyCaps, QuietPeriods } from "./contact-rules";
import style from "./settings.module.css";

interface PolicyDraft {
  policy: Policy;
  /** The saved policy that the edits started from. */
  base: ContactPolicy | undefined;
}

interface PolicyFormProps {
  workspace: string;
  saved: ContactPolicy | undefined;
  /** What the server does in a workspace that has not chosen. */
  tracksByDefault: boolean;
  onRecordConsent: () => void;
}

function PolicyForm({ workspace, saved, tracksByDefault, onRecordConsent }: PolicyFormProps) {
  const who = useActorFields({ why: false });
  const endpoints = useRead(Journeys.method.listEndpoints, { workspace }).data?.endpoints ?? [];
  const [draft, setDraft] = useState<PolicyDraft>();
  const stored = readPolicy(saved?.text ?? "");
  const { policy, base } = draft ?? { policy: stored, base: saved };
  const edit = (part: Partial<Policy>) => setDraft({ policy: { ...policy, ...part }, base });
  const rules = [...policy.caps, ...policy.quiet];
  const named = [stored, policy].flatMap(({ channels, caps, quiet }) => [
    ...channels,
    ...[...caps, ...quiet].flatMap(({ of }) => of),
  ]);
  const others = [...new Set([...endpoints.map(({ name }) => name), ...named])]
    .filter((name) => name !== "email")
    .toSorted();
  const names = ["email", ...others];
  const defaultTracking = tracksByDefault ? "everyone" : "nobody";

  const save = useWrite(async () => {
    const key = queryKeyOf(Templates.method.getContactPolicy, { workspace });
    const latest = await call(Templates.method.getContactPolicy, { workspace });
    const text = writePolicy(base?.text ?? "", policy);
    if (![base?.text ?? "", text].includes(latest.policy?.text ?? "")) {
      queryClient.setQueryData(key, latest);
      throw new OperationError(
        clientSideError(
          `${latest.policy?.actor || "Someone else"} changed these settings while you were editing`,
          "Nothing was saved. Discard your changes to see theirs.",
        ),
      );
    }
    const response = await callWrite(Templates.method.putContactPolicy, { workspace, text, actor: who.actor() });
    queryClient.setQueryData(key, { ...latest, policy: response.policy });
    setDraft(undefined);
    announce("Messaging settings saved");
    return response.warnings;
  }, toApiError);

  const mayEdit = useCan("workspace.write");
  return (
    <form className={style.sections} onSubmit={save.submit}>
      <Panel title="Consent">
        <RequirementFields
          workspace={workspace}
          value={policy.requireConsent ?? defaultConsentRequirement()}
          choose={(requireConsent) => edit({ requireConsent })}
          onRecordConsent={onRecordConsent}
        />
      </Panel>
      <TopicsPanel topics={policy.topics} set={(topics) => edit({ topics })} />
      <FrequencyCaps rules={policy.caps} names={names} set={(caps) => edit({ caps })} />
      <QuietPeriods rules={policy.quiet} names={names} set={(quiet) => edit({ quiet })} />
      <TrackingPanel
        mode={policy.tracking === "default" ? defaultTracking : policy.tracking}
        set={(tracking) => edit({ tracking })}
      />
      <Panel title="Other channels">
        <div className={style.section}>
          <MutedText>
            A request to a customer’s phone number or email address is a message. Like email, it respects consent and
            the suppression list, and is withdrawn when the customer exits. Select any other endpoints and calls that
            contact customers, such as push notifications. Those with a cap or quiet period are included automatically.
          </MutedText>
          <Channels
            names={others}
            chosen={policy.channels}
            locked={rules.flatMap(({ of }) => of)}
            set={(channels) => edit({ channels })}
          />
        </div>
      </Panel>
      <Panel title="Phone numbers">
        <div className={style.section}>
          <MutedText>
            Numbers without a calling code are read as numbers of this country. If you choose none, such a number is
            blocked when a suppressed number of any country ends in the same digits.
          </MutedText>
          <div className={style.inline}>
            <SelectField
              label="Country"
              value={policy.country}
              onChange={({ target }) => edit({ country: target.value })}
            >
              <option value="">None</option>
              {countries.map(({ code, name }) => (
                <option key={code} value={code}>
                  {name}
                </option>
              ))}
            </SelectField>
          </div>
        </div>
      </Panel>
      {mayEdit ? who.fields : <MutedText>Only administrators can change these settings.</MutedText>}
      {save.error && <ErrorBox error={save.error} />}
      {save.data?.map((warning) => (
        <Notice key={warning} tone="warn">
          {toSentence(warning)}
        </Notice>
      ))}
      <div className={style.buttons}>
        <Button
          needs="workspace.write"
          type="submit"
          look="primary"
          disabled={
            !draft ||
            save.busy ||
            who.needs.length > 0 ||
            rules.some(({ of }) => of.length === 0) ||
            policy.quiet.some(({ from, to }) => from === to)
          }
        >
          Save changes
        </Button>
        {draft ? (
          <Button
            onClick={() => {
              setDraft(undefined);
              save.reset();
            }}
          >
            Discard changes
          </Button>
        ) : (
          saved && (
            <MutedText>
              Saved <Time at={saved.savedAt} />
              {saved.actor && ` by ${saved.actor}`}
            </MutedText>
          )
        )}
      </div>
      <LeaveGuard isUnsaved={() => draft !== undefined} />
    </form>
  );
}

export default function MessagingSection({ workspace }: { workspace: string }) {
  const read = useRead(Templates.method.getContactPolicy, { workspace });
  const readOnly = !useCan("workspace.write");
  const [isRecording, setRecording] = useState(false);
  return (
    <ReadResult read={read} lines={8}>
      {({ policy, tracksByDefault }) => (
        <fieldset className={shared.plain} disabled={readOnly} aria-label="Contact policy">
          <PolicyForm
            key={workspace}
            workspace={workspace}
            saved={policy}
            tracksByDefault={tracksByDefault}
            onRecordConsent={() => setRecording(true)}
          />
          {isRecording && <RecordConsentDialog workspace={workspace} close={() => setRecording(false)} />}
        </fieldset>
      )}
    </ReadResult>
  );
}
