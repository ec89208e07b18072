// The parts of the email form that decide who gets a message and whether it ends with an unsubscribe link.
import { useState } from "react";
import { type Path, type Value, textOf, valueAt } from "../../../document";
import { isTeamRecipient, teamRecipientOf, teamRecipients } from "../../../document/members";
import { Checkbox } from "../../../components";
import { useCan } from "../../../routing/access";
import { setOrRemove, combineEdits } from "../edits";
import { useForm, useValue } from "./context";
import { CheckboxField, Field, PersonalisedText, TextValueField } from "./fields";
import style from "./forms.module.css";
import { Select } from "./input";
import { RolesField, teamOptions } from "./members";

const CUSTOMER_ADDRESS = "{{ customer.email }}";
const UNSUBSCRIBE_LINK = "(unsubscribe:)";
const UNSUBSCRIBE_FOOTER = `\n\nUnsubscribe ${UNSUBSCRIBE_LINK}`;

export const withoutFooter = (text: string) =>
  text.endsWith(UNSUBSCRIBE_FOOTER) ? text.slice(0, -UNSUBSCRIBE_FOOTER.length) : text;
const withFooter = (text: string) =>
  text === "" || text.includes(UNSUBSCRIBE_LINK) ? text : text + UNSUBSCRIBE_FOOTER;

const MEMBERS_HINT = "Use this in an account’s journey. Each member’s own consent, language and quiet hours apply.";

const recipientHints = {
  customer: undefined,
  roles: MEMBERS_HINT,
  members: MEMBERS_HINT,
  colleague: "Sent even if the customer has unsubscribed, without tracking or an unsubscribe link.",
  owner: "Sent to the journey's owner, even if the customer has unsubscribed.",
  "": "Choose whose address this is, so that an unsubscribe applies to the right person.",
};

/** Classifies an email's recipient. Empty if `internal` is unset and the address does not show whose it is. */
function classifyRecipient(body: Value | undefined): keyof typeof recipientHints {
  const team = teamRecipientOf(body);
  if (team === "roles" || team === "members") return team;

  const to = textOf(valueAt(body, ["to"]));
  const internal = valueAt(body, ["internal"]);
  if (to === "owner" && internal !== false) return "owner";
  if (typeof internal === "boolean") return internal ? "colleague" : "customer";
  if (/(?:^|<)\{\{\s*customer\.email\s*\}\}>?$/.test(to)) return "customer";
  return to === "" || to.includes("{{") ? "" : "colleague";
}

const hasAddress = (recipient: string) => recipient !== "owner" && !isTeamRecipient(recipient);

function useEmailAction(path: Path) {
  const [body] = useValue(path);
  const recipient = classifyRecipient(body);
  return {
    to: textOf(valueAt(body, ["to"])),
    recipient,
    /** It goes to the customer or to their members, who can unsubscribe. */
    isToCustomers: recipient === "customer" || isTeamRecipient(recipient),
    required: valueAt(body, ["required"]) === true,
    text: textOf(valueAt(body, ["text"])),
  };
}

/** What the form keeps out of the way. Typing never moves or hides a field. */
export function useFoldedEmailFields(path: Path) {
  const [body] = useValue(path);
  const { to, recipient, isToCustomers } = useEmailAction(path);
  const hasKey = (key: string) => valueAt(body, [key]) !== undefined;
  const mayDesign = useCan("journeys.publish");
  const [hadUsualAddress] = useState(to === CUSTOMER_ADDRESS);
  const [isPlain, setPlain] = useState(false);
  if (!isPlain && ["subject", "text", "html"].some(hasKey)) setPlain(true);

  return {
    foldsAddress: hadUsualAddress && hasAddress(recipient) && valueAt(body, ["internal"]) !== true,
    foldsPlainText: mayDesign && isToCustomers && !isPlain && !hasKey("template"),
    showPlainText: () => setPlain(true),
  };
}

export function RecipientFields({ path, foldsAddress }: { path: Path; foldsAddress: boolean }) {
  const { act } = useForm();
  const { to, recipient, required, text } = useEmailAction(path);
  const set = (key: string, value: Value | undefined) => setOrRemove([...path, key], value);
  const hasOwner = useValue(["owner"])[0] !== undefined || recipient === "owner";
  const addressTo = (next: string) => {
    if (next === "owner") return [set("to", "owner"), set("internal", undefined)];
    // An email to members cannot have copies.
    if (isTeamRecipient(next))
      return [set("to", teamRecipients[next]), ...["internal", "cc", "bcc"].map((key) => set(key, undefined))];

    const isColleague = next === "colleague";
    // Keep the address if the user is only classifying a recipient of unknown kind.
    if (recipient === "" && to !== "") return [set("internal", isColleague)];
    return [set("to", isColleague ? "" : CUSTOMER_ADDRESS), set("internal", isColleague || undefined)];
  };
  const choose = (next: string) => {
    const isColleague = next === "owner" || next === "colleague";
    const message = isColleague ? withoutFooter(text) : required ? text : withFooter(text);
    act(combineEdits(...addressTo(next), ...(message === text ? [] : [set("text", message)])));
  };
  return (
    <>
      <Field path={[...path, "internal"]} label="Recipient" hint={recipientHints[recipient]}>
        {(control) => (
          <Select
            {...control}
            value={recipient}
            options={[
              ["customer", "The customer"],
              ...teamOptions("roles", "members"),
              ...(hasOwner ? [["owner", "The owner"] as const] : []),
              ["colleague", "A colleague"],
            ]}
            choose={choose}
          />
        )}
      </Field>
      {recipient === "roles" && <RolesField path={path} />}
      {hasAddress(recipient) && !foldsAddress && (
        <TextValueField
          path={[...path, "to"]}
          label="To"
          placeholder={recipient === "colleague" ? "colleague@example.com" : CUSTOMER_ADDRESS}
        />
      )}
    </>
  );
}

/** Unsubscribing does not stop a transactional message, so an email's plain text loses its footer. */
export function TransactionalField({ path }: { path: Path }) {
  const { act } = useForm();
  const { isToCustomers, text } = useEmailAction(path);
  const toggle = (isRequired: boolean) => {
    const message = isRequired ? withoutFooter(text) : withFooter(text);
    const changesText = path.at(-1) === "email" && isToCustomers && message !== text;
    const textEdits = changesText ? [setOrRemove([...path, "text"], message)] : [];
    act(combineEdits(setOrRemove([...path, "required"], isRequired || undefined), ...textEdits));
  };
  return (
    <CheckboxField
      path={[...path, "required"]}
      label="Transactional"
      hint="Sent despite unsubscribes, frequency caps and quiet hours."
      toggle={toggle}
    />
  );
}

/** The plain text. Its footer is a checkbox, so that rewriting the message does not lose the link. */
export function PlainMessageFields({ path }: { path: Path }) {
  const { recipient, required, text } = useEmailAction(path);
  const [, setText] = useValue([...path, "text"]);
  const isMarketing = recipient !== "colleague" && recipient !== "owner" && !required;
  const message = withoutFooter(text);
  const hasFooter = text === "" ? isMarketing : message !== text;
  return (
    <>
      <PersonalisedText
        path={[...path, "text"]}
        label="Message"
        rows={5}
        spellCheck
        hint="Plain text. Templates have formatting, buttons and layouts."
        value={message}
        commit={(typed, join) => setText((hasFooter ? withFooter(typed) : typed) || undefined, join)}
      />
      {(hasFooter || (isMarketing && !text.includes(UNSUBSCRIBE_LINK))) && (
        <div className={style.flag}>
          <Checkbox
            label="End with an unsubscribe link"
            checked={hasFooter}
            disabled={text === ""}
            onChange={({ target }) => setText(target.checked ? withFooter(message) : message)}
          />
        </div>
      )}
    </>
  );
}
