// The one list from which any condition is added.
import {
  type Condition,
  type FieldCondition,
  type HistoryCondition,
  type Operator,
  asksAboutIgnoring,
  emailVerbs,
  operatorLabels,
} from "../../document/condition";
import { blankHistoryCondition, blankRow, printCondition } from "../../document/condition-edit";
import { isDateOperator } from "../../document/date-tests";
import { withKnownSpelling } from "../../document/field-spelling";
import { editRow } from "../../document/field-types";
import { purchaseValues } from "../../document/purchases";
import { withDefaultOptions } from "../../document/row-options";
import { type Statement, printStatement, statementLabels } from "../../document/statements";
import { type SubscriberCondition, printSubscriberCondition } from "../../document/subscriber-tests";
import { withoutMeantAliases } from "../../document/wording/fields";
import { describeEvent } from "../../document/wording/signals";
import { capitalise } from "../../document/wording/vocabulary";
import type { Choice } from "../choices";
import { type FieldGroup, fieldChoices, groupFields } from "../field-picker";
import { type ConditionVocabulary, type FieldScope, eventOfType } from "./vocabulary";

export interface ConditionOffer extends Choice {
  condition: Condition;
}

export const expressionCondition = (source: string): Condition => ({ kind: "expression", source });

export const newSubscriberRow = (call: SubscriberCondition["call"], name = "", negated = false) =>
  expressionCondition(printSubscriberCondition({ call, name, negated }));

const allOperators = Object.keys(operatorLabels) as Operator[];
const timelessOperators = allOperators.filter((one) => !isDateOperator(one) || ["on", "before", "since"].includes(one));

export const operatorsFor = ({ timeless }: ConditionVocabulary) => (timeless ? timelessOperators : allOperators);

export function withEdit(row: FieldCondition, parts: Partial<FieldCondition>, known: ConditionVocabulary) {
  const edited = editRow(row, parts, known.typeOf(parts.field ?? row.field), operatorsFor(known));
  return withDefaultOptions(row, edited, known.typeOf);
}

/** A tag row matches whole tags, whether they are stored as a list or as text. */
export const newFieldRow = (field: string, known: ConditionVocabulary): Condition =>
  field === "customer.tags" ? newSubscriberRow("has_tag") : withEdit(blankRow, { field }, known);

/** Gives a row the function that suits its words. Only a new choice does this, so a saved row keeps its meaning. */
export function withUsualCall(row: HistoryCondition, known: ConditionVocabulary): HistoryCondition {
  const { isAudience, isUpgraded, isAwaited } = known;
  const plain = { ...row, call: undefined, onlyTracked: undefined, source: undefined };
  if (!emailVerbs.has(row.signal)) return isUpgraded && !isAudience && !isAwaited ? { ...plain, call: "earlier" } : plain;

  // The engine itself knows whether one of the journey's own emails could be clicked.
  const isOwnEmail = !isAudience && !!row.email;
  if (!asksAboutIgnoring(row) || isOwnEmail) return plain;
  return isUpgraded ? { ...plain, call: "ignored" } : { ...plain, onlyTracked: isAudience };
}

/** The field that a typed name means, such as `customer.plan` for "plan". */
export function qualifyFieldName(name: string, subject: FieldScope, { fields, variables }: ConditionVocabulary) {
  if (name === "" || /[.[]/.test(name) || fields.includes(name)) return name;
  if (subject === "customer" && variables?.includes(name)) return `vars.${name}`;
  return withKnownSpelling(`${subject}.${name}`, fields);
}

export function listFieldChoices(subject: FieldScope, { fields, values, signalFields = [] }: ConditionVocabulary) {
  const groups = groupFields(fields, values);
  const isOfSubject = ({ name }: FieldGroup) => name === (subject === "customer" ? "Customer" : "Signal");
  return fieldChoices([...signalFields, ...groups.filter(isOfSubject), ...groups]);
}

/** Signal types, under the name of their business event where they have one: "Placed an order". */
export function listActivityChoices(known: ConditionVocabulary): Choice[] {
  const choices = known.signals.map((choice) => {
    const event = eventOfType(choice.value, known);
    const title = event && capitalise(describeEvent(event, { vocabulary: known.words }).past);
    return Object.assign({}, choice, { title: title ?? choice.title, group: "What they did" });
  });
  return choices.filter(({ value }) => !emailVerbs.has(value)).toSorted((a, b) => a.title.localeCompare(b.title));
}

type Entry = readonly [title: string, condition: Condition];

/** No field's name contains a colon, so these values cannot be mistaken for one. */
const toOffers = (group: string, entries: readonly Entry[]): ConditionOffer[] =>
  entries.map(([title, condition]) => ({ value: `${group}: ${title}`, title, group, condition }));

const statementEntries = (call: Statement["call"]) =>
  statementLabels[call].map((title, index): Entry => [
    title,
    expressionCondition(printStatement({ call, negated: index > 0 })),
  ]);

function productEntries(known: ConditionVocabulary): Entry[] {
  const orders = known.signals
    .flatMap(({ value }) => eventOfType(value, known) ?? [])
    .filter(({ meaning, fields }) => meaning === "order.placed" && "products" in fields);
  const filter = printCondition({ ...blankRow, field: "meant.products", operator: "includes" });
  return orders.map((event) => [
    orders.length > 1 ? `Bought a product (${event.sentence})` : "Bought a product",
    { ...blankHistoryCondition, signal: event.on.join(), where: withoutMeantAliases(filter, [event]) },
  ]);
}

function orderEntries(known: ConditionVocabulary): Entry[] {
  // The order in hand is among the purchases, so "Placed an order" would always be true.
  const basics: Entry[] = known.handlesOrder
    ? statementEntries("first_order")
    : [
        ["Placed an order", { ...blankRow, field: "purchases.count", operator: "at_least", value: "1" }],
        ["Did not place an order", { ...blankRow, field: "purchases.count", value: "0" }],
      ];
  const values = Object.entries(purchaseValues).map(([name, { title, kind }]): Entry => {
    const operator = kind !== "date" ? "at_least" : known.timeless ? "before" : "in_last";
    return [title, { ...blankRow, field: `purchases.${name}`, operator }];
  });
  return [...basics, ...(known.isAudience ? productEntries(known) : []), ...values];
}

const emailEntries = (known: ConditionVocabulary) =>
  [...emailVerbs].flatMap(([signal, verbs]) =>
    verbs.map((verb, index): Entry => [
      `${verb} an email`,
      withUsualCall({ ...blankHistoryCondition, signal, happened: index === 0 }, known),
    ]),
  );

function subscriptionEntries({ isUpgraded, testableTopics, audiences }: ConditionVocabulary): Entry[] {
  const entries: (Entry | false)[] = [
    ...(isUpgraded ? statementEntries("subscriber") : []),
    !!testableTopics?.length && ["Gets a topic", newSubscriberRow("subscribed")],
    ["Has a tag", newSubscriberRow("has_tag")],
    !!audiences?.length && ["Is in an audience", expressionCondition("in_audience()")],
  ];
  return entries.filter((entry) => entry !== false);
}

function activityOffers(known: ConditionVocabulary): ConditionOffer[] {
  const isAmongOrders = (type: string) => known.isUpgraded && eventOfType(type, known)?.meaning === "order.placed";
  const newRow = (signal: string) => withUsualCall({ ...blankHistoryCondition, signal }, known);
  const listed = listActivityChoices(known).map(({ value, isRare, ...choice }) =>
    Object.assign(choice, { value: `did: ${value}`, isRare: isRare || isAmongOrders(value), condition: newRow(value) }),
  );
  return [...listed, ...toOffers("What they did", [["Something else…", newRow("")]])];
}

export function listOffers(subject: FieldScope, known: ConditionVocabulary): ConditionOffer[] {
  const fields = listFieldChoices(subject, known).map((choice) =>
    Object.assign(choice, { condition: newFieldRow(choice.value, known) }),
  );
  if (subject !== "customer") return fields;

  return [
    ...toOffers("Orders", known.isUpgraded ? orderEntries(known) : []),
    ...toOffers("Emails", emailEntries(known)),
    ...toOffers("Subscription", subscriptionEntries(known)),
    ...fields.filter(({ value }) => value !== "customer.tags"),
    ...activityOffers(known),
  ];
}

/** The fields of a rule's own signal, followed by a blank row for one that has not arrived. */
export function listFilterOffers(known: ConditionVocabulary): ConditionOffer[] {
  const fields = listOffers("signal.data", known).filter(({ value }) => /^(?:signal|meant)\./.test(value));
  return [...fields, ...toOffers(fields[0]?.group ?? "This signal", [["Another field…", blankRow]])];
}

/** A group inside a list is useful only if it matches differently. */
export const groupOffers = (outer: "all" | "any") =>
  toOffers("Combine", [
    ["A group of conditions", { kind: "group", match: outer === "all" ? "any" : "all", items: [blankRow, blankRow] }],
  ]);
