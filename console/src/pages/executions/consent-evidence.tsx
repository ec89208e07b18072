// How a customer's consent came about, overall or for a topic.
import { Fragment, type ReactNode } from "react";
import { Link } from "../../routing";
import { type ConsentEvidence, ConsentSource, ConsentState } from "../../api";
import { Time } from "../../components";
import { humaniseId } from "../../format/states";
import style from "./executions.module.css";

const sourceLabels: Record<ConsentSource, string> = {
  [ConsentSource.UNSPECIFIED]: "Not recorded",
  [ConsentSource.FORM]: "Sign-up form",
  [ConsentSource.LINK]: "Link in an email",
  [ConsentSource.IMPORT]: "Import",
  [ConsentSource.OPERATOR]: "Entered manually",
  [ConsentSource.SIGNAL]: "Signal",
  [ConsentSource.SUPPRESSION_LIST]: "Suppression list",
};

const timeAndAddress = (at: bigint, ip: string) => (
  <>
    <Time at={at} />
    {ip && ` from ${ip}`}
  </>
);

export function EvidenceList({ evidence }: { evidence: ConsentEvidence }) {
  const { state, source, at, actor, form, wording, submittedAt, submittedIp, confirmedIp } = evidence;
  const wasSubmitted = submittedAt !== undefined;
  const rows: Record<string, ReactNode> = {
    Source: sourceLabels[source],
    Form: form && <Link to={{ page: "forms", name: form }}>{humaniseId(form)}</Link>,
    By: actor,
    Submitted: wasSubmitted && timeAndAddress(submittedAt, submittedIp),
    Confirmed:
      wasSubmitted &&
      state === ConsentState.SUBSCRIBED &&
      (evidence.singleOptIn ? "No (single opt-in)" : timeAndAddress(at, confirmedIp)),
    Since: !wasSubmitted && at > 0n && timeAndAddress(at, confirmedIp),
    Wording: wording && <q>{wording}</q>,
  };
  return (
    <dl className={style.evidence}>
      {Object.entries(rows).map(
        ([term, value]) =>
          value && (
            <Fragment key={term}>
              <dt>{term}</dt>
              <dd>{value}</dd>
            </Fragment>
          ),
      )}
    </dl>
  );
}

export const FoldedEvidence = ({ summary, evidence }: { summary: string; evidence: ConsentEvidence }) => (
  <details className={style.folded}>
    <summary>{summary}</summary>
    <EvidenceList evidence={evidence} />
  </details>
);
