/** Rows for `has_tag` and `subscribed`. `parseCondition` leaves them as expressions. */
import { type Condition, parseLiteral } from "./condition";

export interface SubscriberTest {
  call: "has_tag" | "subscribed";
  /** The tag or topic; blank until one is chosen. */
  name: string;
  negated: boolean;
}

export function parseSubscriberTest(source: string): SubscriberTest | undefined {
  const [, not, call, argument = ""] = /^(!?)\s*(\w+)\((.*)\)$/.exec(source) ?? [];
  if (call !== "has_tag" && call !== "subscribed") return undefined;
  const literal = parseLiteral(argument.trim());
  return literal && { call, name: literal.value, negated: not === "!" };
}

export const printSubscriberTest = ({ call, name, negated }: SubscriberTest) =>
  `${negated ? "!" : ""}${call}(${name && JSON.stringify(name)})`;

export const hasBlankSubscriberTest = (condition: Condition): boolean =>
  condition.kind === "group"
    ? condition.items.some(hasBlankSubscriberTest)
    : condition.kind === "expression" && parseSubscriberTest(condition.source)?.name === "";
