// The questions that a card can start from. chaos-tests/python/shop/offered.py compares their answers with SQL.
import type { CurrencyKeys } from "../../../api/analytics/currencies";
import type { Card, PropertyConditions } from "../../../api/analytics/dashboards";
import { isItemProperty, type ItemList } from "../../../api/analytics/items";
import { PURCHASE_ACTIVITY, type PurchaseRule } from "../../../api/analytics/purchase";
import { SOJOURN_EMAILS_CHOICE, type RoleChoices, type SignalRole } from "../../../api/analytics/signal-roles";
import { FIRST_TIME_PROPERTY, normaliseCard, toShortestStep } from "./cards";

type Choices = Required<RoleChoices>;

export interface Question {
  /** The question, which also becomes the card's title. */
  title: string;
  /** Settles what the question leaves open. */
  detail?: string;
  roles: readonly SignalRole[];
  card: (choices: Choices, inCurrency: CurrencyKeys, items?: ItemList) => Omit<Card, "title">;
}

const revenueKeys = ({ purchase, amount }: Choices, inCurrency: CurrencyKeys): Partial<Card> => ({
  metric: "sum",
  variable: amount,
  activities: [purchase],
  ...inCurrency,
});

const firstTimeStep = (is: string, where?: PropertyConditions) => ({
  is,
  where: { [FIRST_TIME_PROPERTY]: true, ...where },
});

const contactActivity = (contact: string) => (contact === SOJOURN_EMAILS_CHOICE ? "email.sent" : contact);

const revenueByCampaign: Question["card"] = ({ contact, campaign, purchase, amount }, inCurrency) => {
  const isAboutEmails = contact === SOJOURN_EMAILS_CHOICE;
  // An emails card reads the credit that is stored with each order.
  if (isAboutEmails && purchase === PURCHASE_ACTIVITY)
    return { type: "emails", by: "journey", activities: [purchase], variable: amount, ...inCurrency };
  return {
    type: "attribution",
    messages: isAboutEmails,
    goals: [purchase],
    channels: [contactActivity(contact)],
    channel: campaign,
    model: "last_touch",
    credit: "every",
    window: "30d",
    variable: amount,
    ...inCurrency,
  };
};

const NEW_CUSTOMER_DETAIL = "A customer is new when they make their first purchase.";

export const questions: readonly Question[] = [
  {
    title: "How much revenue did we make each month?",
    roles: ["purchase", "amount"],
    card: (choices, inCurrency) => ({ type: "bar", ...revenueKeys(choices, inCurrency), by: "month" }),
  },
  {
    title: "Which campaign brought the most revenue?",
    detail: "Each purchase counts for the last campaign that reached the customer in the 30 days before it.",
    roles: ["contact", "campaign", "purchase", "amount"],
    card: revenueByCampaign,
  },
  {
    title: "Which campaign converts best?",
    detail: "Of the people whom each campaign reached, how many bought within 30 days?",
    roles: ["contact", "campaign", "purchase"],
    card: ({ contact, campaign, purchase }) => ({
      type: "funnel",
      messages: contact === SOJOURN_EMAILS_CHOICE,
      steps: [contactActivity(contact), purchase],
      window: "30d",
      split: campaign,
      split_at: 1,
      // Receipts and other required emails are not campaigns.
      where: contact === SOJOURN_EMAILS_CHOICE ? { "event.class": { not: "required" } } : { [campaign]: { not: null } },
    }),
  },
  {
    title: "Which products bring the most revenue?",
    roles: ["purchase", "amount", "product"],
    card: (choices, inCurrency, items) => ({
      type: "bar",
      ...revenueKeys(choices, inCurrency),
      by: choices.product,
      // Each product earns its own lines, not the totals of the orders that it is in.
      ...(isItemProperty(choices.product) && { variable: items?.total, items: items?.source }),
    }),
  },
  {
    title: "How many new customers did we win each month?",
    detail: NEW_CUSTOMER_DETAIL,
    roles: ["purchase"],
    card: ({ purchase }) => ({
      type: "bar",
      metric: "customers",
      activities: [purchase],
      where: { [FIRST_TIME_PROPERTY]: true },
      by: "month",
    }),
  },
  {
    title: "How much revenue comes from new and from returning customers?",
    detail: "For each month, it compares customers’ first purchases with their later ones.",
    roles: ["purchase", "amount"],
    card: (choices, inCurrency) => ({
      type: "bar",
      ...revenueKeys(choices, inCurrency),
      by: "month",
      split: FIRST_TIME_PROPERTY,
    }),
  },
  {
    title: "How many new customers buy again within 30 days?",
    detail: NEW_CUSTOMER_DETAIL,
    roles: ["purchase"],
    card: ({ purchase }) => ({ type: "funnel", steps: [firstTimeStep(purchase), purchase], window: "30d" }),
  },
  {
    title: "What is a customer worth, by month of first purchase?",
    detail:
      "It shows what the average customer has spent to date. If you choose a currency, it covers those whose first purchase was in it.",
    roles: ["purchase", "amount"],
    card: ({ purchase, amount }, { where, unit }) => ({
      type: "cohort",
      wide: true,
      by: "month",
      start: firstTimeStep(purchase, where),
      return: toShortestStep({ is: [purchase], where }),
      metric: "sum",
      variable: amount,
      unit,
    }),
  },
  {
    title: "What is our average order value each month?",
    roles: ["purchase", "amount"],
    card: (choices, inCurrency) => ({ type: "line", ...revenueKeys(choices, inCurrency), metric: "mean", by: "month" }),
  },
  {
    title: "How many customers who start an order complete it?",
    detail: "They must pay for that same order within 7 days.",
    roles: ["purchase", "checkout", "order"],
    card: ({ checkout, purchase, order }) => ({
      type: "funnel",
      steps: [checkout, purchase],
      window: "7d",
      same: order,
    }),
  },
];

/** Uses the shop's checkouts, if their signal types are known. A checkout does not name its order, so any order counts. */
export function withKnownCheckouts(question: Question, checkouts: readonly string[] | undefined): Question {
  if (!checkouts || !question.roles.includes("checkout")) return question;
  return {
    title: question.title,
    detail: "They must place an order within 7 days of starting a checkout.",
    roles: ["purchase"],
    card: ({ purchase }) => ({ type: "funnel", steps: [toShortestStep({ is: checkouts }), purchase], window: "7d" }),
  };
}

/** The card that answers a question, once all of its roles have a choice. */
export function cardForQuestion(
  question: Question,
  choices: RoleChoices,
  inCurrency: CurrencyKeys,
  purchase?: PurchaseRule,
  items?: ItemList,
): Card | undefined {
  if (question.roles.some((role) => choices[role] === undefined)) return undefined;
  return normaliseCard({ title: question.title, purchase, ...question.card(choices as Choices, inCurrency, items) });
}
