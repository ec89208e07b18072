// Whether a customer may be contacted: their own opt-out, their addresses on the suppression list, topics and tracking.
import { useState } from "react";
import { type Identifier, Link } from "../../routing";
import { Checkbox, ConfirmDialog, Menu, Panel, MutedText, Tag, Time, useActorFields } from "../../components";
import { callWrite, ConsentState, type GetCustomerResponse, refreshAll } from "../../api";
import {
  describeMissingConsent,
  describeConsent,
  describeReason,
  Suppressions,
  UNCLEAR_ENTRY_TIME,
} from "../../api/messaging/suppressions";
import { EvidenceList, FoldedEvidence } from "./consent-evidence";
import style from "./executions.module.css";
import { ChangeTopicsDialog, TopicRows, useTopics } from "./topics";
import { oppositeTrackingChoice, TrackingDialog, TrackingRow } from "./tracking";

interface CustomerRef {
  workspace: string;
  customer: Identifier;
}

type ConsentVerb = "Subscribe" | "Resubscribe" | "Unsubscribe";

function SetConsentDialog({
  workspace,
  customer,
  verb,
  close,
}: CustomerRef & { verb: ConsentVerb; close: () => void }) {
  const who = useActorFields({ why: false, signed: true });
  const [confirmed, setConfirmed] = useState(false);
  const subscribed = verb !== "Unsubscribe";
  const again = verb === "Resubscribe" ? " again" : "";
  return (
    <ConfirmDialog
      title={`${verb} ${customer.value}?`}
      verb={`${verb} customer`}
      danger={!subscribed}
      ready={!subscribed || confirmed}
      needs={who.needs}
      close={close}
      act={() =>
        callWrite(Suppressions.method.setConsent, { workspace, customer, subscribed, actor: who.actor() }).finally(
          refreshAll,
        )
      }
      done={`${customer.value} ${verb.toLowerCase()}d`}
    >
      <p>
        {subscribed
          ? `Broadcasts and journeys can contact this customer${again}. Skipped messages are not resent, and bounces, complaints and manual blocks stay on the suppression list.`
          : "No more messages are sent to this customer, including those already waiting. Required messages, such as receipts, are still sent."}
      </p>
      {subscribed && (
        <Checkbox
          label={`The customer has asked to be contacted${again}`}
          checked={confirmed}
          onChange={({ target }) => setConfirmed(target.checked)}
        />
      )}
      {who.fields}
    </ConfirmDialog>
  );
}

/** Says whether journeys can email the customer, if that does not follow from the sentence about broadcasts. */
function describeJourneyEmails({ broadcastCheck, emailCheck }: GetCustomerResponse): string | undefined {
  if (!emailCheck || emailCheck.code === broadcastCheck?.code) return undefined;
  if (emailCheck.code !== "") return `Journeys cannot email them: ${emailCheck.reason}.`;
  return broadcastCheck && "Journeys that don’t require consent can still email them.";
}

function consentVerbs({ consent, broadcastCheck }: GetCustomerResponse): ConsentVerb[] {
  const isUndecided = describeMissingConsent(consent?.state) !== undefined;
  if (!isUndecided && consent?.unsubscribedAt !== undefined && !consent.phoneOnly) return ["Resubscribe"];
  const lacksConsent = consent?.state === ConsentState.NOT_ASKED || broadcastCheck?.code === "left_topics";
  return isUndecided || lacksConsent ? ["Subscribe", "Unsubscribe"] : ["Unsubscribe"];
}

export function CustomerConsent({ record, ...owner }: CustomerRef & { record: GetCustomerResponse }) {
  const [chosenVerb, setChosenVerb] = useState<ConsentVerb>();
  const [isChangingTopics, setChangingTopics] = useState(false);
  const [trackingChoice, setTrackingChoice] = useState<boolean>();
  const topics = useTopics(owner);
  const { consent, emailCheck, broadcastCheck, tracking } = record;
  const offeredTracking = oppositeTrackingChoice(tracking);
  const needs = "executions.act";
  const { label, tone, icon } = describeConsent(consent);
  const since = consent?.unsubscribedAt ?? consent?.resubscribedAt;
  const journeyEmails = describeJourneyEmails(record);
  const evidence = consent?.evidence;
  const otherSignUps = consent?.signUps.filter(({ submittedAt }) => submittedAt !== evidence?.submittedAt) ?? [];
  return (
    <Panel
      title="Consent"
      beside={
        <Menu
          label="Change consent"
          small
          look="quiet"
          items={[
            ...consentVerbs(record).map((verb) => ({ label: `${verb}…`, needs, run: () => setChosenVerb(verb) })),
            topics.length > 0 && { label: "Change topics…", needs, run: () => setChangingTopics(true) },
            offeredTracking !== undefined && {
              label: offeredTracking ? "Allow tracking…" : "Stop tracking…",
              needs,
              run: () => setTrackingChoice(offeredTracking),
            },
          ]}
        >
          Change
        </Menu>
      }
    >
      <ul className={style.known}>
        <li>
          <Tag tone={tone} icon={icon}>
            {label}
          </Tag>{" "}
          {!consent && <MutedText>The server cannot confirm this right now. Opt-outs still apply.</MutedText>}
          {since !== undefined && since !== UNCLEAR_ENTRY_TIME && (!evidence || consent?.phoneOnly) && (
            <MutedText>
              <Time at={since} />
            </MutedText>
          )}
          {consent?.phoneOnly && (
            <div>
              Their number is on the <Link to={{ page: "suppressions" }}>suppression list</Link>. Email is still sent.
            </div>
          )}
          {broadcastCheck && <div>{broadcastCheck.explanation}</div>}
          {journeyEmails && <div>{journeyEmails}</div>}
          {evidence && <EvidenceList evidence={evidence} />}
          {consent?.earlierConsent && <FoldedEvidence summary="Earlier consent" evidence={consent.earlierConsent} />}
          {otherSignUps.map((signUp) => (
            <FoldedEvidence
              key={`${signUp.form} ${signUp.submittedAt}`}
              summary="Unconfirmed sign-up"
              evidence={signUp}
            />
          ))}
        </li>
        {emailCheck?.delayedUntil !== undefined && (
          <li>
            Quiet hours or a cap delay the next email: <Time at={emailCheck.delayedUntil} />
          </li>
        )}
        {consent?.blocks.map(({ address, reason, at }) => (
          <li key={`${address} ${reason}`}>
            <Tag tone="bad" icon="warning">
              {describeReason(reason).label}
            </Tag>{" "}
            <MutedText>
              <Time at={at} />
            </MutedText>
            <div>
              <Link to={{ page: "suppressions", search: address }}>{address} is on the suppression list</Link>
            </div>
          </li>
        ))}
        <TopicRows topics={topics} consent={consent} />
        {tracking && offeredTracking !== undefined && <TrackingRow tracking={tracking} />}
      </ul>
      {isChangingTopics && <ChangeTopicsDialog {...owner} topics={topics} close={() => setChangingTopics(false)} />}
      {trackingChoice !== undefined && (
        <TrackingDialog {...owner} agreed={trackingChoice} close={() => setTrackingChoice(undefined)} />
      )}
      {chosenVerb && <SetConsentDialog {...owner} verb={chosenVerb} close={() => setChosenVerb(undefined)} />}
    </Panel>
  );
}
