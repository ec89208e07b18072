// The parts of a customer's page that are rarely needed: their identifiers, earlier journeys and personal data.
import { useState } from "react";
import { type CustomerRun, type GetCustomerResponse, toStatusKeyword } from "../../api";
import { useCan } from "../../api/access/can";
import { identifierText, useIdentity } from "../../api/customers/linking";
import { Button, Dialog, Menu, Notice, Time } from "../../components";
import { formatList, pluralise } from "../../format/numbers";
import { broadcastOfJourney, formOfJourney, humaniseId, senderOfJourney, templateOfJourney } from "../../format/states";
import { type Identifier, Link } from "../../routing";
import style from "./executions.module.css";
import { IdentifierList } from "./identifiers";
import { PersonalData } from "./privacy";

const MAX_LISTED_RUNS = 50;

const dialogTitles = { identifiers: "Identifiers", runs: "Other journeys", privacy: "Personal data" };
type DialogName = keyof typeof dialogTitles;

function describeRunState({ journey, endedAt, outcome, status }: CustomerRun): string {
  if (endedAt === undefined) return "In progress";
  if (formOfJourney(journey) !== undefined) return "Submitted";
  if ((templateOfJourney(journey) ?? senderOfJourney(journey)) !== undefined) return "Requested";
  // A broadcast's record ends as "sent" even if its email is then skipped.
  return broadcastOfJourney(journey) === undefined
    ? humaniseId(outcome || toStatusKeyword(status))
    : "On the recipient list";
}

interface RunListProps {
  /** The executions that the page does not show in full. */
  runs: readonly CustomerRun[];
  titleFor: (run: CustomerRun) => string;
}

const RunList = ({ runs, titleFor }: RunListProps) => (
  <>
    <ul className={style.known}>
      {runs.slice(0, MAX_LISTED_RUNS).map((run) => (
        <li key={run.execution}>
          <Link to={{ page: "execution", id: run.execution }}>{titleFor(run)}</Link>
          <small>
            {describeRunState(run)} · <Time at={run.endedAt ?? run.startedAt} />
          </small>
        </li>
      ))}
    </ul>
    {runs.length > MAX_LISTED_RUNS && <p>{pluralise(runs.length - MAX_LISTED_RUNS, "more", "more")}</p>}
  </>
);

export function useCanHandlePersonalData() {
  const mayExport = useCan("customers.export");
  return useCan("customers.erase") || mayExport;
}

interface CustomerMenuProps extends RunListProps {
  workspace: string;
  customer: Identifier;
  /** Undefined while it loads. */
  record: GetCustomerResponse | undefined;
}

/** Conflicts need attention, so they also get a notice on the page. */
export function useCustomerMenu({ workspace, customer, record, runs, titleFor }: CustomerMenuProps) {
  const [open, setOpen] = useState<DialogName>();
  const linkedNames = useIdentity(workspace).data?.settings?.names ?? [];
  const isOffered = {
    identifiers: linkedNames.includes(customer.name),
    runs: runs.length > 0,
    privacy: useCanHandlePersonalData(),
  };

  const names = (Object.keys(dialogTitles) as DialogName[]).filter((name) => isOffered[name]);
  const items = names.map((name) => ({ label: `${dialogTitles[name]}…`, run: () => setOpen(name) }));
  const conflicts = record?.conflicts.map(({ identifier }) => identifierText(identifier)) ?? [];
  const linked = record?.links.map(({ identifier }) => identifierText(identifier)) ?? [];
  return {
    menu: <Menu label="More actions" items={items} />,
    content: (
      <>
        {isOffered.identifiers && conflicts.length > 0 && (
          <Notice tone="warn">
            Not linked to this customer, because of a conflict: {formatList(conflicts)}.{" "}
            <Button small onClick={() => setOpen("identifiers")}>
              Review…
            </Button>
          </Notice>
        )}
        {open && (
          <Dialog title={dialogTitles[open]} close={() => setOpen(undefined)}>
            <div className={style.dialogBody}>
              {open === "identifiers" && record && (
                <IdentifierList workspace={workspace} customer={customer} record={record} linkedNames={linkedNames} />
              )}
              {open === "runs" && <RunList runs={runs} titleFor={titleFor} />}
              {open === "privacy" && <PersonalData workspace={workspace} customer={customer} linked={linked} />}
            </div>
          </Dialog>
        )}
      </>
    ),
  };
}
