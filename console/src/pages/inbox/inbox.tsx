// The actions that a sandbox captures, and the mail that `dev` and `demo` collect instead of sending.
import { useEffect } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import { buttonClass, EmptyState, Page, Panel, MutedText, SearchField, ReadResult, Tag, Time } from "../../components";
import { EmailView } from "../../components/email/email";
import { pluralise, formatNumber } from "../../format/numbers";
import { useRead, useDebounced } from "../../api";
import { type InboxMessage, Templates } from "../../api/messaging/templates";
import { useTitleLookup } from "../../api/journeys/titles";
import style from "./inbox.module.css";
import { RequestView, requestTitle } from "./request";

type InboxRoute = Extract<WorkspaceRoute, { page: "inbox" }>;

const MAX_MESSAGES = 200;

function InboxMessageView({ workspace, id }: { workspace: string; id: string }) {
  const read = useRead(Templates.method.getInboxMessage, { workspace, id }, { every: false });
  const titles = useTitleLookup(workspace);
  const { customer, execution, journey = "" } = read.data?.message ?? {};
  return (
    <Panel
      title="Message"
      beside={
        <>
          {customer && (
            <Link to={{ page: "customer", customer: { name: customer.name, value: customer.value } }}>
              Open customer
            </Link>
          )}
          {execution && <Link to={{ page: "execution", id: execution }}>Open record in {titles.journey(journey)}</Link>}
        </>
      }
    >
      <ReadResult read={read} lines={8}>
        {({ message }) =>
          message?.request ? (
            <RequestView request={message.request} />
          ) : (
            message?.email && <EmailView email={message.email} />
          )
        }
      </ReadResult>
    </Panel>
  );
}

function InboxMessageList({
  place,
  messages,
  more,
}: {
  place: InboxRoute;
  messages: readonly InboxMessage[];
  more: boolean;
}) {
  const open = place.at ?? messages[0]?.id;
  return (
    <div className={style.split}>
      <Panel flush>
        <ul className={style.list} aria-label="Messages">
          {messages.map(({ id, email, request, receivedAt, test }) => (
            <li key={id}>
              <Link to={{ ...place, at: id }} aria-current={id === open ? "true" : undefined}>
                <b>{request ? requestTitle(request) : email?.subject || "(no subject)"}</b>
                <MutedText>
                  <Time at={receivedAt} />
                </MutedText>
                <MutedText>{(request ?? email)?.to}</MutedText>
                {test && <Tag tone="accent">Test</Tag>}
              </Link>
            </li>
          ))}
        </ul>
        {more && (
          <p className={style.note}>
            Showing the latest {formatNumber(messages.length)}. Search to find older messages.
          </p>
        )}
      </Panel>
      {open !== undefined && <InboxMessageView workspace={place.workspace} id={open} />}
    </div>
  );
}

export default function InboxPage({ place }: { place: InboxRoute }) {
  const { workspace, to = "", at } = place;
  const read = useRead(
    Templates.method.listInbox,
    { workspace, to: useDebounced(to.trim()), limit: MAX_MESSAGES },
    { keep: 2 },
  );
  const { enabled = false, sandbox, messages: listed = [], more: hasMore } = read.data ?? {};
  // Pin the message being read, so that new mail doesn't replace it.
  const newest = to === "" ? listed[0]?.id : undefined;
  useEffect(() => {
    if (at === undefined && newest !== undefined) navigate({ ...place, at: newest }, true);
  }, [at, newest, place]);
  return (
    <Page
      title="Test emails"
      named="Test emails"
      beside={
        enabled && `${pluralise(listed.length, "message")}${hasMore ? " or more" : ""} · collected here, not delivered`
      }
      actions={
        enabled && (
          <SearchField
            label="Search by recipient"
            value={to}
            set={(next) => navigate({ ...place, to: next || undefined, at: undefined }, true)}
          />
        )
      }
    >
      <ReadResult read={read} lines={8}>
        {({ messages, more }) =>
          messages.length > 0 ? (
            <InboxMessageList place={place} messages={messages} more={more} />
          ) : (
            <Panel>
              {!enabled ? (
                <EmptyState title="This server doesn’t collect email">
                  Test emails are collected in sandbox workspaces, and in <code>sojourn dev</code> and{" "}
                  <code>sojourn demo</code> when no email provider is configured.
                </EmptyState>
              ) : to === "" ? (
                <EmptyState
                  title={sandbox ? "Nothing captured yet" : "No email yet"}
                  action={
                    <Link to={{ page: "templates" }} className={buttonClass({ look: "primary" })}>
                      Open templates
                    </Link>
                  }
                >
                  {sandbox ? "Emails, webhooks and worker calls" : "Emails from journeys and test sends"} appear here
                  instead of being delivered.
                </EmptyState>
              ) : (
                <EmptyState title={`No messages to “${to}”`} />
              )}
            </Panel>
          )
        }
      </ReadResult>
    </Page>
  );
}
