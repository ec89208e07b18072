/** Puts a condition about the customer's orders into words. */
import { type FieldCondition, operandKindOf, operatorLabels } from "../condition";
import { spellOutDuration } from "../duration";
import { parsePurchaseField, purchaseValues } from "../purchases";

const quantifiers: Partial<Record<FieldCondition["operator"], string>> = {
  is: "exactly",
  at_least: "at least",
  at_most: "at most",
  greater: "more than",
  less: "fewer than",
};

interface PurchaseWords {
  statement: string;
  question: string;
}

const aboutWhatTheyDid = (deed: string): PurchaseWords => ({
  statement: `they have ${deed}`,
  question: `have they ${deed}`,
});

/** `operand` is the row's value in words, after a space. Undefined for a row about anything else. */
export function describePurchaseRow(row: FieldCondition, operand: string): PurchaseWords | undefined {
  const field = parsePurchaseField(row.field);
  if (!field) return undefined;

  const { operator, value } = row;
  const { title, kind } = purchaseValues[field.value];
  const period = field.within && ` in the last ${spellOutDuration(field.within).replace(/^1 (?=[a-z]+$)/, "")}`;
  const quantifier = quantifiers[operator];
  if (field.value === "count" && operator === "is" && value === "0")
    return aboutWhatTheyDid(`placed no orders${period}`);
  if (field.value === "count" && quantifier)
    return aboutWhatTheyDid(`placed ${quantifier}${operand} order${value === "1" ? "" : "s"}${period}`);
  if (field.value === "spent" && quantifier)
    return aboutWhatTheyDid(`spent ${quantifier.replace("fewer", "less")}${operand}${period}`);

  const subject = `their ${title.toLowerCase()}${period}`;
  const [label = "", ending = ""] = operatorLabels[operator].split(" …");
  const [firstWord, ...rest] = label.split(" ");
  if (firstWord !== "is") return undefined;

  const verb = kind === "date" && operandKindOf(operator) !== "none" ? "was" : "is";
  const predicate = `${["", ...rest].join(" ")}${operand}${ending}`;
  return { statement: `${subject} ${verb}${predicate}`, question: `${verb} ${subject}${predicate}` };
}
