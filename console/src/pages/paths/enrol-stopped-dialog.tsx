// Adds the customers who have already stopped at a step to its published nudge.
import { navigate } from "../../routing";
import { ConfirmDialog, ReadResult } from "../../components";
import { usePathDraft } from "../../api/analytics/paths";
import { enrolStoppedCustomers } from "../../api/analytics/stopped-customers";
import { NUDGE_EMAIL_INTERVAL_DAYS } from "../../document/nudge";
import { OperationError, clientSideError } from "../../format/api-error";
import { pluralise } from "../../format/numbers";
import type { NudgeDialogProps } from "./nudge-button";
import style from "./paths.module.css";
import { useCustomersToAdd } from "./use-stopped";

type EnrolStoppedDialogProps = NudgeDialogProps & { journeys: readonly string[] };

export default function EnrolStoppedDialog({ journeys, ...props }: EnrolStoppedDialogProps) {
  const { place, names, step, goal, entrySignal, close } = props;
  const generated = usePathDraft(place, goal, { nudge: { step } });
  const { id, read, fetchCustomers } = useCustomersToAdd(props, generated.data?.nudge?.laterSteps, journeys);
  const count = read.data?.length ?? 0;

  const enrol = async () => {
    const { entered, failed } = await enrolStoppedCustomers(place.workspace, fetchCustomers, entrySignal, id);
    if (failed > 0)
      throw new OperationError(
        clientSideError(`${pluralise(failed, "customer")} could not be added`, "It is safe to try again."),
      );
    if (entered === 0)
      throw new OperationError(
        clientSideError("Nobody entered", "The journey is not active, or they have entered it in the meantime."),
      );
    navigate({ page: "journey", name: journeys[0] ?? "" });
  };

  return (
    <ConfirmDialog
      title="Add those who have already stopped"
      verb={`Add ${pluralise(count, "customer")}`}
      ready={count > 0}
      close={close}
      act={enrol}
      done="Customers added"
    >
      <ReadResult read={generated.error ? { ...read, error: generated.error } : read} lines={2}>
        {() =>
          count === 0 ? (
            <p>Nobody who has stopped at {names.title(step)} can be added now.</p>
          ) : (
            <p>
              <b>{pluralise(count, "customer")}</b> got no further than {names.title(step)}. They enter{" "}
              {journeys.length === 1 ? "its nudge" : `all ${journeys.length} of its nudges`} now and, apart from the
              holdout, get the email after the wait.
            </p>
          )
        }
      </ReadResult>
      <p className={style.note}>
        This leaves out anyone who is in the journey, or was nudged or held out in the last {NUDGE_EMAIL_INTERVAL_DAYS}{" "}
        days. To leave out old drop-offs, filter the map by date. If your events come from files, import the latest
        first.
      </p>
    </ConfirmDialog>
  );
}
