import { expect, test } from "vitest";
import { broadcastNameInWords, journeyTitle } from "../../../format/states";
import { emailDashboard } from "./email-dashboard";
import { cardCaption, valueTitles } from "./titles";

const broadcast = (name: string) => (name === "broadcast-2027-01-06" ? "Новости" : broadcastNameInWords(name));
const journey = (name: string) => journeyTitle({ name, title: "Abandoned cart" }, broadcast);
const titles = (property: string, values: string[]) =>
  values.map(valueTitles(property, values, { journey, broadcast }));

test.each([
  ["event.broadcast", "broadcast-2027-01-06", "Новости"],
  ["event.template", "broadcast:broadcast-2027-01-06", "Новости"],
  ["event.journey", "broadcast.broadcast-2027-01-06", "Broadcast “Новости”"],
])("%s shows a broadcast's title", (property, value, title) => expect(titles(property, [value])).toEqual([title]));

test("a message's label combines its journey and template titles, without repeating a broadcast's title", () => {
  const values = ["broadcast.january_sale-2027-01-01: january_sale", "carts: first_reminder", "carts: use CODE_10"];
  expect(titles("event.full_name", values)).toEqual([
    "Broadcast “January sale, 2027-01-01”",
    "Abandoned cart: First reminder",
    "Abandoned cart: use CODE_10",
  ]);
});

test("journeys with the same title are told apart by their IDs", () => {
  expect(titles("event.journey", ["carts", "carts_2"])).toEqual(["Abandoned cart (carts)", "Abandoned cart (carts_2)"]);
});

test("property values that are not journey or message IDs are shown unchanged", () => {
  expect(titles("event.coupon", ["spring_10"])).toEqual(["spring_10"]);
});

test("the Opened card is captioned as opened emails, and as filtered only if a dashboard filter applies", () => {
  const opened = emailDashboard.cards.filter(({ title }) => title === "Opened");
  const result = { metric: "Events of type “email.sent”", scope: "all time, filtered" };
  expect(opened.flatMap((card) => [cardCaption(card, result, false), cardCaption(card, result, true)])).toEqual([
    { metric: "Emails that were opened", scope: "all time" },
    { metric: "Emails that were opened", scope: "all time, filtered" },
  ]);
});
