// The fields that address an email or a signal to an account's members, or a signal to a person's accounts.
import type { Path } from "../../../document";
import { type TeamRecipient, isTeamRecipient, teamRecipientOf, teamRecipients } from "../../../document/members";
import { useValue } from "./context";
import { ChipsField, Field } from "./fields";
import { Select } from "./input";

const titles: Record<TeamRecipient, string> = {
  roles: "The account’s members with a role",
  members: "All of the account’s members",
  accounts: "The person’s accounts",
};

export const teamOptions = (...recipients: TeamRecipient[]) =>
  recipients.map((recipient) => [recipient, titles[recipient]] as const);

/** `path` is that of the action's map. */
export const RolesField = ({ path }: { path: Path }) => (
  <ChipsField
    keep
    path={[...path, "to", "members"]}
    label="Roles"
    placeholder="admin, owner…"
    hint="Spell them as your application does. The step is skipped for an account in which nobody has one."
  />
);

const MEMBERS_SIGNAL_HINT =
  "Use this in an account’s journey. The signal can start or move each member’s own journeys.";
const signalHints: Record<TeamRecipient, string> = {
  roles: MEMBERS_SIGNAL_HINT,
  members: MEMBERS_SIGNAL_HINT,
  accounts: "Use this in a person’s journey. The signal can start or move the journeys of each account they belong to.",
};

/** `path` is that of the action's map. */
export function SignalRecipientFields({ path }: { path: Path }) {
  const [body] = useValue(path);
  const [to, setTo] = useValue([...path, "to"]);
  const recipient = teamRecipientOf(body);
  const isOtherCustomer = recipient === undefined && to !== undefined;
  return (
    <>
      <Field
        path={[...path, "to"]}
        problems={recipient ? undefined : []}
        label="Recipient"
        hint={recipient && signalHints[recipient]}
      >
        {(control) => (
          <Select
            {...control}
            value={recipient ?? (isOtherCustomer ? "other" : "")}
            options={[
              ["", "The same customer"],
              ...teamOptions("roles", "members", "accounts"),
              ...(isOtherCustomer ? [["other", "Another customer"] as const] : []),
            ]}
            choose={(next) => setTo(isTeamRecipient(next) ? teamRecipients[next] : undefined)}
          />
        )}
      </Field>
      {recipient === "roles" && <RolesField path={path} />}
    </>
  );
}
