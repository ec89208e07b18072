// The topics that a customer gets, which support staff can change for them.
import { useState } from "react";
import type { Identifier } from "../../routing";
import { Button, Checkbox, ConfirmDialog, Panel, MutedText, Tag, Time, useActorFields } from "../../components";
import { callWrite, type GetCustomerResponse, refreshAll, useRead } from "../../api";
import { Suppressions, type TopicChoice } from "../../api/messaging/suppressions";
import style from "./executions.module.css";

interface CustomerRef {
  workspace: string;
  customer: Identifier;
}

function ChangeTopicsDialog({
  topics: current,
  close,
  ...owner
}: CustomerRef & { topics: TopicChoice[]; close: () => void }) {
  const who = useActorFields({ why: false });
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

export function TopicsPanel({ record: { consent }, ...owner }: CustomerRef & { record: GetCustomerResponse }) {
  const read = useRead(Suppressions.method.getTopics, owner, { every: 15_000 });
  const [changing, setChanging] = useState(false);
  const topics = read.data?.topics.filter(({ title }) => title !== "") ?? [];
  if (topics.length === 0) return null;
  const isUnsubscribed = consent?.unsubscribedAt !== undefined && !consent.phoneOnly;
  return (
    <Panel
      title="Topics"
      beside={
        <Button needs="executions.act" small look="quiet" onClick={() => setChanging(true)}>
          Change topics…
        </Button>
      }
    >
      <ul className={style.known}>
        {isUnsubscribed && (
          <li>
            <MutedText>Topics have no effect while the customer is unsubscribed from everything.</MutedText>
          </li>
        )}
        {topics.map(({ topic, title, subscribed, unsubscribedAt }) => (
          <li key={topic}>
            {title}{" "}
            {unsubscribedAt === undefined ? (
              <Tag tone={subscribed && !isUnsubscribed ? "good" : "quiet"}>
                {subscribed ? "Subscribed" : "Not subscribed"}
              </Tag>
            ) : (
              <>
                <Tag tone="warn">Unsubscribed</Tag>{" "}
                <MutedText>
                  <Time at={unsubscribedAt} />
                </MutedText>
              </>
            )}
          </li>
        ))}
      </ul>
      {changing && <ChangeTopicsDialog {...owner} topics={topics} close={() => setChanging(false)} />}
    </Panel>
  );
}
