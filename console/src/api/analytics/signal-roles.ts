// The roles that signals and their fields play in a ready-made report, such as the purchase and its amount.
import { fieldName, type SignalType } from "../signals/catalogue";
import type { ItemList } from "./items";

/** The choice of `contact` that stands for the emails that Sojourn sent. */
export const SOJOURN_EMAILS_CHOICE = "@emails";

export type SignalRole = "purchase" | "amount" | "product" | "contact" | "campaign" | "checkout" | "order";

/** A signal type or a property for each role. */
export type RoleChoices = Partial<Record<SignalRole, string>>;

export interface RoleOption {
  value: string;
  label: string;
}

interface RoleDefinition {
  label: string;
  hint?: string;
  /** For a field, the roles whose signals must have it. */
  fieldOf?: readonly SignalRole[];
  /** Names that suggest this role, best first. */
  usualNames: readonly RegExp[];
}

export const signalRoles: Record<SignalRole, RoleDefinition> = {
  purchase: {
    label: "Purchase signal",
    usualNames: [
      /(^|[^a-z])(paid|purchased?|bought)$/i,
      /(order|payment).?(completed|succeeded)$/i,
      /order.?(placed|created)$/i,
    ],
  },
  amount: {
    label: "Amount field",
    hint: "In whole units, such as dollars. Cents are not converted.",
    fieldOf: ["purchase"],
    usualNames: [/^event\.(revenue|amount|total)$/i, /\.(amount|total|amount.?paid|total.?price|value)$/i],
  },
  product: {
    label: "Product field",
    fieldOf: ["purchase"],
    usualNames: [/^item\.full_name$/, /^item\.(name|title)$/i, /\.(product|item)(.?name)?$/i, /(sku|product.?id)$/i],
  },
  contact: { label: "Campaign signal", usualNames: [/campaign|mailed/i, /^@emails$/] },
  campaign: {
    label: "Campaign field",
    fieldOf: ["contact"],
    usualNames: [/campaign(.?name)?$/i, /campaign/i, /source$/i, /^event\.journey$/],
  },
  checkout: { label: "Signal that starts an order", usualNames: [/checkout.?(started|created)$/i, /placed$/i] },
  order: { label: "Order ID field", fieldOf: ["checkout", "purchase"], usualNames: [/\.order.?(id|number|no)?$/i] },
};

/** The fields of a signal type that hold a single value, as properties. */
export function propertiesOfSignal(types: readonly SignalType[], type: string | undefined): string[] {
  const fields = types.find((one) => one.type === type)?.data ?? [];
  return fields
    .filter(({ kind }) => kind !== "object" && kind !== "list")
    .map(({ path }) => `event.${fieldName(path)}`);
}

/** Gives the items of a purchase, if each has an amount. */
export type ItemsOfPurchase = (purchase: string | undefined) => ItemList | undefined;

/** The options for a role, given the signals that were chosen for earlier roles. */
export function roleOptions(
  role: SignalRole,
  types: readonly SignalType[],
  choices: RoleChoices,
  itemsOf?: ItemsOfPurchase,
): RoleOption[] {
  const { fieldOf } = signalRoles[role];
  if (!fieldOf) {
    const received = types.filter(({ lastSeen }) => lastSeen !== undefined);
    const options = received.map(({ type }) => ({ value: type, label: type }));
    if (role === "checkout") return options.filter(({ value }) => value !== choices.purchase);
    return role === "contact"
      ? [{ value: SOJOURN_EMAILS_CHOICE, label: "An email sent by Sojourn" }, ...options]
      : options;
  }

  if (role === "campaign" && choices.contact === SOJOURN_EMAILS_CHOICE) {
    return [{ value: "event.journey", label: "Its broadcast or journey" }];
  }

  const [properties = [], ...ofOthers] = fieldOf.map((owner) => propertiesOfSignal(types, choices[owner]));
  const ofEvents = properties
    .filter((property) => ofOthers.every((other) => other.includes(property)))
    .map((value) => ({ value, label: value.slice("event.".length) }));
  const ofItems = role === "product" ? (itemsOf?.(choices.purchase)?.fields ?? []) : [];
  return [...ofItems.filter(({ value }) => !/^item\.(total|quantity|price)$/.test(value)), ...ofEvents];
}

/** Keeps the user's choices that are still valid, and suggests the others by name. A signal must precede its fields in `roles`. */
export function completeChoices(
  roles: readonly SignalRole[],
  types: readonly SignalType[],
  chosen: RoleChoices,
  itemsOf?: ItemsOfPurchase,
): RoleChoices {
  const choices: RoleChoices = {};
  for (const role of roles) {
    const values = roleOptions(role, types, choices, itemsOf).map(({ value }) => value);
    const [suggested] = signalRoles[role].usualNames.flatMap((name) => values.filter((value) => name.test(value)));
    choices[role] = values.find((value) => value === chosen[role]) ?? suggested;
  }
  return choices;
}
