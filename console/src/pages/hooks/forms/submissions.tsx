// A form's recent submissions, and why any were refused.
import { useState } from "react";
import { Link } from "../../../routing";
import type { Delivery, GetHookResponse } from "../../../api/integrations/hooks";
import { ChoiceGroup, type Column, EmptyState, MutedText, Panel, Table, Tag, Time } from "../../../components";
import { toSentence } from "../../../format/states";
import { OutcomeCounts, parseCustomer, payloadColumn } from "../deliveries";
import { describeOutcome } from "../outcomes";
import style from "./forms.module.css";

function SubmissionResult({ submission: { counts, said } }: { submission: Delivery }) {
  const outcome = counts[0]?.outcome ?? "accepted";
  const { words, tone } = describeOutcome(outcome);
  const hasCause = outcome === "ignored" || tone === "warn" || tone === "bad";
  return (
    <span>
      <Tag tone={tone}>{words}</Tag> {hasCause && toSentence(said)}
    </span>
  );
}

const columns: Column<Delivery>[] = [
  { key: "at", title: "When", render: ({ at }) => <Time at={at} /> },
  {
    key: "customer",
    title: "Email address",
    render: (submission) => {
      const customer = parseCustomer(submission.customer);
      return customer && <Link to={{ page: "customer", customer }}>{customer.value}</Link>;
    },
  },
  { key: "result", title: "Result", render: (submission) => <SubmissionResult submission={submission} /> },
  payloadColumn,
];

const submissionFilters = [
  ["deliveries", "All"],
  ["failures", "Refused"],
] as const;

export function SubmissionsPanel({ details }: { details: GetHookResponse }) {
  const [list, setList] = useState<(typeof submissionFilters)[number][0]>("deliveries");
  const rows = details[list];
  return (
    <Panel
      title="Recent submissions"
      flush
      beside={
        details.deliveries.length > 0 && (
          <ChoiceGroup label="Show" value={list} options={submissionFilters} choose={setList} />
        )
      }
    >
      {details.counts.length > 0 && (
        <div className={style.totals}>
          <MutedText>Since the servers started</MutedText>
          <OutcomeCounts counts={details.counts} />
        </div>
      )}
      {rows.length > 0 ? (
        <Table
          caption="Recent submissions"
          columns={columns}
          rows={rows}
          keyOf={({ at, customer, status }) => `${at} ${customer} ${status}`}
        />
      ) : (
        <EmptyState title={list === "failures" ? "No refused submissions" : "No recent submissions"}>
          The last 32 appear here with their result.
        </EmptyState>
      )}
    </Panel>
  );
}
