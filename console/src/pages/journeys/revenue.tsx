// The revenue that is credited to a journey, and to each of its emails.
import type { ReportResponse } from "../../api";
import { type GetResultsResponse, spanOf } from "../../api/analytics/results";
import { findStage, stageTitle } from "../../api/journeys/journey";
import { type Column, MutedText, Panel } from "../../components";
import type { Journey } from "../../document/model";
import { fillWithSamples } from "../../document/samples";
import { formatNumber } from "../../format/numbers";
import { CreditExplanation, RevenueFigures } from "../../revenue/figures";
import { type RevenueRow, RevenueTable } from "../../revenue/table";
import { type EmailStep, emailStepOf, findEmailRevenue, isSameEmail } from "../../steps/results";
import style from "./goal.module.css";
import { findMessageAction } from "./messages";

interface EmailRow extends RevenueRow {
  email: EmailStep;
  sent: bigint | undefined;
}

interface RevenuePanelProps {
  name: string;
  version: number | undefined;
  journey: Journey;
  report: ReportResponse;
  results: GetResultsResponse;
  /** Such as "Last 30 days". */
  periodTitle: string;
}

export default function RevenuePanel({ name, version, journey, report, results, periodTitle }: RevenuePanelProps) {
  const earned = results.current?.journeys[name];
  const period = results.current && spanOf(results.current);
  const selection = { journey: name, version, period };
  const actionOf = (email: EmailStep) => findMessageAction(findStage(journey, email.stage), email);

  const sentEmails = report.messages.filter(({ kind, sent }) => kind === "email" && sent > 0n);
  const earners = (earned?.emails ?? []).flatMap(({ email }) => email ?? []);
  const emails = [...sentEmails, ...earners.filter((email) => !sentEmails.some((sent) => isSameEmail(sent, email)))];
  if (emails.length === 0) return null;

  const rows = emails.map(emailStepOf).map((email): EmailRow => {
    const label = actionOf(email)?.label ?? (fillWithSamples(email.label) || "Emails of deleted versions");
    return {
      key: `${email.place} ${email.stage} ${email.label}`,
      label,
      email,
      sent: sentEmails.find((counts) => isSameEmail(counts, email))?.sent,
      revenue: findEmailRevenue(earned, email),
      selection: { ...selection, email },
      what: `from “${label}”`,
    };
  });
  const stageColumn: Column<EmailRow> = {
    key: "stage",
    title: "Stage",
    render: ({ email: { stage } }) => (stage === "" ? "–" : stageTitle(journey, stage)),
  };
  const sentColumn: Column<EmailRow> = {
    key: "sent",
    title: "Sent",
    number: true,
    render: ({ sent }) => (sent === undefined ? "–" : formatNumber(sent)),
  };

  return (
    <Panel
      title="Revenue"
      beside={
        <MutedText>
          {periodTitle} <CreditExplanation />
        </MutedText>
      }
    >
      <div className={style.stack}>
        <RevenueFigures revenue={earned?.revenue} selection={selection} what="from this journey’s emails" />
        <RevenueTable
          caption="Revenue by email"
          heading="Email"
          // Sends are counted only for all time.
          columns={period ? [stageColumn] : [stageColumn, sentColumn]}
          rows={rows}
        />
        {emails.some((email) => actionOf(email)?.required) && (
          <MutedText>
            A required email earns only what it recovers, such as the failed payment that it reports.
          </MutedText>
        )}
      </div>
    </Panel>
  );
}
