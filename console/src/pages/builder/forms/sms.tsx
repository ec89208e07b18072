// The form of a text message, with a preview.
import type { ReactNode } from "react";
import { Link } from "../../../routing";
import type { EndpointOperation } from "../../../api";
import { type Path, textOf, humaniseId } from "../../../document";
import { fillWithSamples } from "../../../document/samples";
import { SEND_SMS_OPERATION, smsSize } from "../../../document/sms";
import { pluralise } from "../../../format/numbers";
import { newAction } from "../gestures";
import { useForm, useValue } from "./context";
import { AdvancedFields, PersonalisedText, DropdownField } from "./fields";
import style from "./forms.module.css";
import { InputField } from "./operation";

const MAIN_INPUTS = ["to", "text"];

/** Only an operation that counts as a message honours opt-outs. */
export const sendsSms = ({ name, message, inputs }: EndpointOperation) =>
  name === SEND_SMS_OPERATION && message && MAIN_INPUTS.every((key) => inputs.some((input) => input.name === key));

export const newSms = (operations: readonly EndpointOperation[]) =>
  newAction("webhook", {
    to: operations.find(sendsSms)?.endpoint ?? "",
    operation: SEND_SMS_OPERATION,
    body: { to: "{{ customer.phone }}" },
  });

function SmsPreview({ text }: { text: string }) {
  const shown = fillWithSamples(text);
  const { characters, segments, unicode } = smsSize(shown);
  const size = `${pluralise(characters, "character")}, ${pluralise(segments, "segment")}`;
  return (
    <figure className={style.sms} aria-label="SMS preview">
      <p dir="auto">{shown}</p>
      <figcaption className={style.hint}>
        {text.includes("{%")
          ? "The length depends on the tags. Use Test to see the message that a customer gets."
          : `${size}${shown === text ? "" : " with sample values"}.`}
        {unicode.length > 0 &&
          ` Special characters (${unicode.slice(0, 5).join(" ")}) limit a segment to 70 instead of 160.`}
      </figcaption>
    </figure>
  );
}

/** `children` are the options that all messages share. */
export function SmsFields({ path, children }: { path: Path; children: ReactNode }) {
  const providers = useForm().known.operations.filter(sendsSms);
  const input = (name: string) => [...path, "body", name];
  const [to] = useValue([...path, "to"]);
  const text = textOf(useValue(input("text"))[0]);
  const inputs = providers.find(({ endpoint }) => endpoint === to)?.inputs ?? [];
  return (
    <>
      <DropdownField
        path={[...path, "to"]}
        label="Provider"
        options={providers.map(({ endpoint }) => [endpoint, humaniseId(endpoint)])}
        hint={
          providers.length === 0 ? (
            <Link to={{ page: "integrations" }}>Connect an SMS provider</Link>
          ) : (
            "Opt-outs, frequency caps and quiet hours apply."
          )
        }
      />
      <PersonalisedText path={input("to")} label="To" />
      <PersonalisedText path={input("text")} label="Text" rows={4} spellCheck />
      {text !== "" && <SmsPreview text={text} />}
      {inputs
        .filter(({ name }) => !MAIN_INPUTS.includes(name))
        .map((other) => (
          <InputField key={other.name} path={input(other.name)} input={other} />
        ))}
      <AdvancedFields path={path} keys={["required", "only_in_stage", "await", "topic"]}>
        {children}
      </AdvancedFields>
    </>
  );
}
