// Where the cluster's email goes, and whether it is getting there.
import { Link } from "../../routing";
import { Panel, MutedText, Tag, Time } from "../../components";
import { formatNumber } from "../../format/numbers";
import { call, Cluster, type JourneyInfo, Journeys, JourneyState, useApiQuery, useRead } from "../../api";
import { summariseRelay, type RelaySummary } from "../../api/messaging/relay";
import { useSession } from "../../api/access/session";
import { Templates } from "../../api/messaging/templates";
import style from "./home.module.css";

export type EmailDeliveryMode =
  | { via: "relay"; relay: RelaySummary }
  | { via: "inbox" }
  // `senders`: the live journeys whose email is skipped.
  | { via: "none"; senders: JourneyInfo[] };

export function useEmailDeliveryMode(
  workspace: string,
  journeys: readonly JourneyInfo[],
): EmailDeliveryMode | undefined {
  const status = useRead(Cluster.method.getStatus, {}).data;
  const inbox = useRead(Templates.method.listInbox, { workspace, limit: 1 }, { every: false }).data;
  const relay = status && summariseRelay(status);
  const live = journeys.filter(({ state }) => state !== JourneyState.DROPPED);
  const senders = useApiQuery(
    ["email senders", workspace, live.map(({ name, liveVersion }) => `${name} ${liveVersion}`)],
    async (signal) => {
      const found: JourneyInfo[] = [];
      for (const journey of live) {
        const { values } = await call(Journeys.method.get, { workspace, journey: journey.name, values: true }, signal);
        // An action is an object whose only key is its kind.
        if (/\{\s*"email"\s*:\s*\{/.test(values)) found.push(journey);
      }
      return found;
    },
    { when: status !== undefined && !relay && inbox?.enabled === false, every: false },
  ).data;
  if (inbox?.enabled) return { via: "inbox" };
  if (relay) return { via: "relay", relay };
  return senders && { via: "none", senders };
}

function RelayStatus({ relay: { urls, sent, bounced, waiting, failure } }: { relay: RelaySummary }) {
  return (
    <>
      {failure ? (
        <Tag tone="bad" icon="warning">
          Failing (started <Time at={failure.since} />)
        </Tag>
      ) : (
        <Tag tone={sent > 0n ? "good" : "quiet"} icon={sent > 0n ? "check" : "dot"}>
          {sent > 0n ? "Sending" : "Nothing sent yet"}
        </Tag>
      )}
      <code>{urls.join(", ")}</code>
      {waiting > 0n && (
        <span>
          <b>{formatNumber(waiting)}</b> due to be sent
        </span>
      )}
      <span>
        <b>{formatNumber(sent)}</b> sent and <b>{formatNumber(bounced)}</b> bounced{" "}
        <MutedText>since the last restart, in all workspaces</MutedText>
      </span>
    </>
  );
}

export function EmailPanel({ delivery }: { delivery: EmailDeliveryMode }) {
  const maySetUp = useSession().can("cluster.access", "*");
  return (
    <Panel title="Email provider (SMTP)">
      <p className={style.provider}>
        {delivery.via === "relay" ? (
          <RelayStatus relay={delivery.relay} />
        ) : delivery.via === "inbox" ? (
          <>
            <Tag tone="accent" icon="inbox">
              Test mode
            </Tag>
            <span>Email is collected instead of delivered.</span>
            <Link to={{ page: "inbox" }}>View test emails</Link>
          </>
        ) : (
          <>
            <Tag tone="quiet" icon="blocked">
              Not configured
            </Tag>
            <span>No email is sent until an administrator connects a provider.</span>
            {maySetUp && <Link to={{ page: "settings", part: "sending" }}>Set up sending</Link>}
          </>
        )}
      </p>
    </Panel>
  );
}
