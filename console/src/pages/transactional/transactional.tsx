// The emails that applications have sent with one call, by template, with their results.
import { useState } from "react";
import { Link, type WorkspaceRoute } from "../../routing";
import { type MessageRecord, MessageStatus, statusTitle } from "../../api/messaging/messages";
import {
  type MessageTemplateCounts,
  useMessageTemplates,
  useTransactionalMessages,
} from "../../api/messaging/transactional";
import {
  buttonClass,
  CliEquivalent,
  type Column,
  EmptyState,
  Page,
  Panel,
  ReadResult,
  Table,
  usePager,
} from "../../components";
import { Select } from "../../components/conditions/controls";
import { MessageTable } from "../../components/message-table";
import { formatNumber } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import style from "./transactional.module.css";

const TITLE = "Transactional email";

const statusFilters = [
  [String(MessageStatus.UNSPECIFIED), "All results"] as const,
  ...[
    MessageStatus.WAITING,
    MessageStatus.SENT,
    MessageStatus.SKIPPED,
    MessageStatus.FAILED,
    MessageStatus.BOUNCED,
  ].map((status) => [String(status), statusTitle(status)] as const),
];

const templateColumns: Column<MessageTemplateCounts>[] = [
  {
    key: "template",
    title: "Template",
    main: true,
    render: ({ template }) => <Link to={{ page: "transactional", template }}>{humaniseId(template)}</Link>,
  },
  ...(["accepted", "waiting", "sent", "skipped", "failed"] as const).map((key) => ({
    key,
    title: key === "accepted" ? "Requested" : humaniseId(key),
    number: true,
    render: (counts: MessageTemplateCounts) => formatNumber(counts[key]),
  })),
];

const messageColumns: Column<MessageRecord>[] = [
  {
    key: "recipient",
    title: "Recipient",
    main: true,
    render: ({ customer: key, address }) =>
      key && (
        <Link to={{ page: "customer", customer: { name: key.name, value: key.value } }}>{address || key.value}</Link>
      ),
  },
  { key: "subject", title: "Subject", render: ({ subject, template }) => subject || humaniseId(template) },
];

function EmailsPanel({ workspace, template }: { workspace: string; template?: string }) {
  const [only, setOnly] = useState(MessageStatus.UNSPECIFIED);
  const query = { workspace, template, only };
  const pager = usePager(JSON.stringify(query));
  const read = useTransactionalMessages(query, pager.token);
  return (
    <Panel
      title="Latest emails"
      flush
      beside={
        <div className={style.filter}>
          <Select
            aria-label="Result"
            value={String(only)}
            options={statusFilters}
            choose={(next) => setOnly(Number(next))}
          />
        </div>
      }
    >
      <ReadResult read={read}>
        {(page) => <MessageTable page={page} pager={pager} caption="Latest emails" columns={messageColumns} />}
      </ReadResult>
    </Panel>
  );
}

export default function TransactionalPage({
  place: { workspace, template },
}: {
  place: Extract<WorkspaceRoute, { page: "transactional" }>;
}) {
  const read = useMessageTemplates(workspace, 5_000);
  const rows = (read.data?.templates ?? []).filter((one) => template === undefined || one.template === template);
  const title = template === undefined ? TITLE : humaniseId(template);
  return (
    <Page
      title={title}
      named={title}
      beside={template !== undefined && <Link to={{ page: "transactional" }}>{TITLE}</Link>}
      actions={
        template !== undefined && (
          <Link to={{ page: "template", name: template }} className={buttonClass({ look: "plain" })}>
            Open template
          </Link>
        )
      }
    >
      <Panel flush>
        <ReadResult read={read}>
          {() =>
            rows.length > 0 ? (
              <Table
                caption="Results by template"
                columns={templateColumns}
                rows={rows}
                keyOf={(one) => one.template}
              />
            ) : (
              <EmptyState icon="send" title="No transactional emails yet">
                Your application can send a password reset or a receipt with one API call, which names a template. Each
                email is then listed here with its result.
              </EmptyState>
            )
          }
        </ReadResult>
      </Panel>
      {rows.length > 0 && <EmailsPanel key={template} workspace={workspace} template={template} />}
      <CliEquivalent>
        {rows.length > 0 ? "sojourn message list" : "sojourn message send TEMPLATE --customer email=ADDRESS"}
      </CliEquivalent>
    </Page>
  );
}
