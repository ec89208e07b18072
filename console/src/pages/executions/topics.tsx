// The topics that a customer gets, which support staff can change for them.
import { useState } from "react";
import type { Identifier } from "../../routing";
import { Checkbox, ConfirmDialog, MutedText, Tag, Time, useActorFields } from "../../components";
import { callWrite, ConsentState, type GetCustomerResponse, refreshAll, useRead } from "../../api";
import { describeMissingConsent, Suppressions, type TopicChoice } from "../../api/messaging/suppressions";
import { FoldedEvidence } from "./consent-evidence";

interface CustomerRef {
  workspace: string;
  customer: Identifier;
}

export function ChangeTopicsDialog({
  topics: current,
  close,
  ...owner
}: CustomerRef & { topics: TopicChoice[]; close: () => void }) {
  const who = useActorFields({ why: false, signed: true });
  // Only the boxes that were changed here are saved, so an opt-out that arrives meanwhile is kept.
  const [topics] = useState(current);
  const [chosen, setChosen] = useState<ReadonlyMap<string, boolean>>(new Map());
  const [confirmed, setConfirmed] = useState(false);
  const changedTo = (wanted: boolean) =>
    topics
      .filter(({ topic, subscribed }) => chosen.get(topic) === wanted && subscribed !== wanted)
      .map(({ topic }) => topic);
  const [subscribe, unsubscribe] = [changedTo(true), changedTo(false)];
  return (
    <ConfirmDialog
      title={`Topics for ${owner.customer.value}`}
      verb="Save topics"
      ready={subscribe.length > 0 ? confirmed : unsubscribe.length > 0}
      needs={who.needs}
      close={close}
      act={() =>
        callWrite(Suppressions.method.setTopics, { ...owner, subscribe, unsubscribe, actor: who.actor() }).finally(
          refreshAll,
        )
      }
      done="Topics saved"
    >
      {topics.map(({ topic, title, description, subscribed }) => (
        <Checkbox
          key={topic}
          label={title}
          hint={description || undefined}
          checked={chosen.get(topic) ?? subscribed}
          onChange={({ target }) => setChosen(new Map(chosen).set(topic, target.checked))}
        />
      ))}
      <p>Changes apply to every channel, and to messages that are already waiting.</p>
      {subscribe.length > 0 && (
        <Checkbox
          label="The customer has asked for these messages"
          checked={confirmed}
          onChange={({ target }) => setConfirmed(target.checked)}
        />
      )}
      {who.fields}
    </ConfirmDialog>
  );
}

function TopicState({ choice, hasEffect }: { choice: TopicChoice; hasEffect: boolean }) {
  const { state, subscribed, unsubscribedAt } = choice;
  const missing = describeMissingConsent(state);
  if (missing) return <Tag tone={missing.tone}>{missing.label}</Tag>;
  if (unsubscribedAt !== undefined) {
    return (
      <>
        <Tag tone="warn">Unsubscribed</Tag>{" "}
        <MutedText>
          <Time at={unsubscribedAt} />
        </MutedText>
      </>
    );
  }
  if (state === ConsentState.NOT_ASKED) return <MutedText>{subscribed ? "on" : "off"} by default</MutedText>;
  return <Tag tone={subscribed && hasEffect ? "good" : "quiet"}>{subscribed ? "Subscribed" : "Not subscribed"}</Tag>;
}

export function useTopics(owner: CustomerRef): TopicChoice[] {
  const read = useRead(Suppressions.method.getTopics, owner, { every: 15_000 });
  return read.data?.topics.filter(({ title }) => title !== "") ?? [];
}

export function TopicRows({ topics, consent }: { topics: TopicChoice[]; consent: GetCustomerResponse["consent"] }) {
  if (topics.length === 0) return null;
  const isUnsubscribed = consent?.unsubscribedAt !== undefined && !consent.phoneOnly;
  const isUndecided = describeMissingConsent(consent?.state) !== undefined;
  const hasEffect = !isUnsubscribed && !isUndecided;
  return (
    <>
      {!hasEffect && (
        <li>
          <MutedText>
            Topics have no effect{" "}
            {isUndecided ? "until the customer gives consent" : "while the customer is unsubscribed from everything"}.
          </MutedText>
        </li>
      )}
      {topics.map((choice) => (
        <li key={choice.topic}>
          {choice.title} <TopicState choice={choice} hasEffect={hasEffect} />
          {choice.evidence && <FoldedEvidence summary="Evidence" evidence={choice.evidence} />}
        </li>
      ))}
    </>
  );
}
