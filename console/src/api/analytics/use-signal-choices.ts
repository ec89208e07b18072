// The state of a form that chooses the signals for a ready-made report. The workspace's purchase fills in the purchase and
// its amount. The browser remembers the other choices for each workspace.
import { create } from "@bufbuild/protobuf";
import { useState } from "react";
import { type SignalType, SignalTypeSchema, useCatalogue } from "../signals/catalogue";
import { amountOf, type BusinessEvent, usePurchaseChoice } from "../signals/meanings";
import { useSignalTitles } from "../signals/signal-titles";
import { currencyKeys, findCurrencyProperty, useCurrencies, adjustUnitForStripe } from "./currencies";
import { useItemLists } from "./items";
import { PURCHASE_ACTIVITY, PURCHASE_AMOUNT, purchaseRuleOf } from "./purchase";
import {
  completeChoices,
  propertiesOfSignal,
  type RoleChoices,
  type RoleOption,
  roleOptions,
  type SignalRole,
  signalRoles,
} from "./signal-roles";

type StoredChoices = RoleChoices & { currency?: string };

interface ChoiceSelect {
  label: string;
  hint?: string;
  value: string | undefined;
  options: RoleOption[];
  set: (value: string) => void;
}

const storageKey = (workspace: string) => `signal choices ${workspace}`;

function loadChoices(workspace: string): StoredChoices {
  try {
    return (JSON.parse(localStorage.getItem(storageKey(workspace)) ?? "null") as StoredChoices | null) ?? {};
  } catch {
    return {};
  }
}

function storeChoices(workspace: string, choices: StoredChoices) {
  try {
    localStorage.setItem(storageKey(workspace), JSON.stringify(choices));
  } catch {
    // Storage is turned off, so the choices last only as long as the form.
  }
}

/** Describes a card's purchases like a signal type. They have their signals' fields, an amount and perhaps a currency. */
function purchaseAsSignalType(event: BusinessEvent, types: readonly SignalType[]): SignalType {
  const received = types.filter(({ type }) => event.on.includes(type)).flatMap(({ data }) => data);
  const added = event.fields["currency"] ? ["purchase.amount", "purchase.currency"] : ["purchase.amount"];
  const paths = new Set(received.filter(({ kind }) => kind !== "object" && kind !== "list").map(({ path }) => path));
  return create(SignalTypeSchema, {
    type: PURCHASE_ACTIVITY,
    lastSeen: 0n,
    data: [...added, ...paths].map((path) => ({ path, kind: "text" })),
  });
}

const isAboutPurchase = (role: SignalRole) => role === "purchase" || role === "amount";
const isAddedByPurchase = ({ value }: RoleOption) => value === PURCHASE_ACTIVITY || value.startsWith("event.purchase.");

/** If the purchases in `period` have several currencies, the form also asks for one. */
export function useSignalChoices(workspace: string, roles: readonly SignalRole[], period?: string) {
  const [chosen, setChosen] = useState(() => loadChoices(workspace));
  const choose = (next: StoredChoices) => {
    setChosen({ ...chosen, ...next });
    storeChoices(workspace, { ...chosen, ...next });
  };

  const catalogue = useCatalogue(workspace);
  const titles = useSignalTitles(workspace);
  const known = usePurchaseChoice(workspace);
  const event = known.purchase && (amountOf(known.purchase) || !roles.includes("amount")) ? known.purchase : undefined;
  const purchase = event && purchaseRuleOf(event);
  const needsSource = known.isUndecided && !known.purchase;

  const received = catalogue.data?.types ?? [];
  const types = event ? [purchaseAsSignalType(event, received), ...received] : received;
  const given = event ? { ...chosen, purchase: PURCHASE_ACTIVITY, amount: PURCHASE_AMOUNT } : chosen;
  const itemLists = useItemLists(workspace, event);
  const itemsOf = (chosenType: string | undefined) =>
    itemLists((type) => (event ? event.on.includes(type) : type === chosenType)).find(({ total }) => total);
  const choices: RoleChoices = needsSource || !known.isLoaded ? {} : completeChoices(roles, types, given, itemsOf);

  const asked = needsSource ? [] : roles.filter((role) => !event || !isAboutPurchase(role));
  const selects = asked.map((role): ChoiceSelect => ({
    label: signalRoles[role].label,
    hint: signalRoles[role].hint,
    value: choices[role],
    options: roleOptions(role, types, choices, itemsOf)
      .filter((option) => !event || !isAddedByPurchase(option))
      .map(({ value, label }) => ({ value, label: titles.of(label) })),
    set: (value) => choose({ [role]: value }),
  }));
  if (known.isUndecided) selects.unshift(known.select);

  const property = choices.amount && findCurrencyProperty(choices.amount, propertiesOfSignal(types, choices.purchase));
  const { currencies, error } = useCurrencies(workspace, { activity: choices.purchase, purchase }, property, period);
  const currency = currencies?.find((code) => code === chosen.currency) ?? currencies?.[0];
  const hasSeveral = currencies !== undefined && currencies.length > 1;
  if (hasSeveral) {
    const options = currencies.map((value) => ({ value, label: value }));
    selects.push({
      label: "Currency",
      hint: "Amounts in another currency, or without one, are left out.",
      value: currency,
      options,
      set: (value) => choose({ currency: value }),
    });
  }

  return {
    selects: known.isLoaded ? selects : [],
    choices,
    /** The card's `purchase`, if the choices come from the workspace's meanings. */
    purchase,
    /** The purchase's items, if each has an amount. */
    items: itemsOf(choices.purchase),
    needsSource,
    inCurrency:
      currency && property ? adjustUnitForStripe(currencyKeys(currency, property, !hasSeveral), choices.purchase) : {},
    isLoaded: known.isLoaded && catalogue.data !== undefined && currencies !== undefined,
    isComplete: roles.every((role) => choices[role] !== undefined),
    error: catalogue.error ?? known.error ?? error,
  };
}
