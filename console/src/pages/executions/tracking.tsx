// Whether a customer's opens and clicks are tracked, and their choice about it.
import type { Identifier } from "../../routing";
import { ConfirmDialog, useActorFields } from "../../components";
import { callWrite, type GetCustomerResponse, refreshAll } from "../../api";
import { Suppressions } from "../../api/messaging/suppressions";
import { FoldedEvidence } from "./consent-evidence";

interface CustomerRef {
  workspace: string;
  customer: Identifier;
}

type Tracking = NonNullable<GetCustomerResponse["tracking"]>;

function describeTracking({ tracked, agreed, enabled }: Tracking): string {
  if (agreed === false) return "Opens and clicks are not tracked, because they declined.";
  if (!enabled) return "They agreed, but this workspace does not track opens and clicks.";
  if (agreed) return "Opens and clicks are tracked, because they agreed.";
  return tracked
    ? "Opens and clicks are tracked, because they have not declined."
    : "Opens and clicks are not tracked, because they have not agreed.";
}

export function TrackingDialog({
  workspace,
  customer,
  agreed,
  close,
}: CustomerRef & { agreed: boolean; close: () => void }) {
  const who = useActorFields({ why: false, signed: true });
  return (
    <ConfirmDialog
      title={`${agreed ? "Allow" : "Stop"} tracking for ${customer.value}?`}
      verb={agreed ? "Record agreement" : "Record refusal"}
      needs={who.needs}
      close={close}
      act={() =>
        callWrite(Suppressions.method.setTracking, { workspace, customer, agreed, actor: who.actor() }).finally(
          refreshAll,
        )
      }
      done="Choice recorded"
    >
      <p>
        {agreed
          ? "Do this only if the customer has agreed to the tracking of their opens and clicks. It applies to the emails that are sent afterwards."
          : "Their opens and clicks stop being recorded, even in emails that were already sent. They keep getting your emails."}
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

/** The choice that would change whether the customer is tracked; undefined if tracking does not concern them. */
export function oppositeTrackingChoice(tracking: Tracking | undefined): boolean | undefined {
  if (!tracking || (!tracking.enabled && tracking.agreed === undefined)) return undefined;
  return !(tracking.agreed ?? tracking.tracked);
}

export const TrackingRow = ({ tracking }: { tracking: Tracking }) => (
  <li>
    {describeTracking(tracking)}
    {tracking.evidence && <FoldedEvidence summary="Evidence" evidence={tracking.evidence} />}
  </li>
);
