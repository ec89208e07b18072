// The choice of which messages need consent, with the number of people whom it leaves out.
import { useCan } from "../api/access/can";
import { type ConsentRequirement, useConsentTotals } from "../api/messaging/consent";
import { Button, ErrorBox, MutedText, Notice } from "../components";
import { type RadioCard, RadioCards } from "../components/radio-cards";
import style from "./consent.module.css";
import { describeLeftOut } from "./left-out";

const requirements: RadioCard<ConsentRequirement>[] = [
  {
    value: "broadcasts",
    label: "Broadcasts",
    effect: "Newsletters go only to people who subscribed. Journeys also reach customers who were never asked.",
  },
  {
    value: "all",
    label: "Broadcasts and journeys",
    effect: "People who have not subscribed get only transactional messages, such as receipts.",
  },
  {
    value: "none",
    label: "None",
    effect: "Customers get messages until they opt out, even if they were never asked.",
  },
];

interface RequirementFieldsProps {
  workspace: string;
  value: ConsentRequirement;
  choose: (requirement: ConsentRequirement) => void;
  /** Opens a `RecordConsentDialog`, which has its own form and so must be rendered outside this one. */
  onRecordConsent: () => void;
}

function LeftOutCount({ workspace, value, onRecordConsent }: Omit<RequirementFieldsProps, "choose">) {
  const { data: totals, error, again } = useConsentTotals(workspace, {});
  if (error) return <ErrorBox error={{ ...error, title: "The customers could not be counted" }} again={again} />;
  if (!totals) return <MutedText>Counting the people who were never asked…</MutedText>;

  const text = describeLeftOut(value, totals);
  if (totals.neverAsked === 0n) return <p role="status">{text}</p>;
  return (
    <>
      <Notice tone="warn">{text}</Notice>
      <div className={style.buttons}>
        <Button needs="executions.act" small onClick={onRecordConsent}>
          Record consent for a list…
        </Button>
      </div>
    </>
  );
}

export function RequirementFields({ choose, ...props }: RequirementFieldsProps) {
  const seesCustomers = useCan("executions.read");
  return (
    <div className={style.stack}>
      <RadioCards legend="Messages that need consent" value={props.value} options={requirements} choose={choose} />
      {seesCustomers && <LeftOutCount {...props} />}
    </div>
  );
}
