import { expect, test } from "vitest";
import { type Choice, searchChoices } from "./choices";

const choices: Choice[] = [
  { value: "shop.order.placed", title: "Order placed", group: "Shop" },
  { value: "crm.contact.created", title: "Customer created", group: "CRM" },
  { value: "shop.customer.created", title: "Customer created", group: "Shop" },
  { value: "shop.cafe.visited", title: "Café visited", group: "Shop" },
];

function search(typed: string) {
  const { found, certain } = searchChoices(choices, typed, { toValue: String });
  return [found.map(({ value }) => value), certain?.value];
}

test.each([
  ["order PLACED", ["shop.order.placed"], "shop.order.placed"],
  ["shop.order.placed", ["shop.order.placed"], "shop.order.placed"],
  ["cafe visited", ["shop.cafe.visited"], "shop.cafe.visited"],
  ["order.placed", ["shop.order.placed", "order.placed"], "order.placed"],
  ["signup", ["signup"], "signup"],
])("“%s” names one signal", (typed, found, certain) => expect(search(typed)).toEqual([found, certain]));

test.each([
  ["order", ["shop.order.placed", "order"]],
  ["shop created", ["shop.customer.created", "shop created"]],
  ["Customer created", ["crm.contact.created", "shop.customer.created", "Customer created"]],
])("“%s” is only a search, so nothing is chosen for the user", (typed, found) =>
  expect(search(typed)).toEqual([found, undefined]),
);

test("the arrow keys follow the order on screen, in which each group is together", () =>
  expect(search("")[0]).toEqual([
    "shop.order.placed",
    "shop.customer.created",
    "shop.cafe.visited",
    "crm.contact.created",
  ]));

test("a rare choice is listed only if a search finds nothing else", () => {
  const listed = [
    { value: "meant.total", title: "Total" },
    { value: "signal.data.total", title: "Total", isRare: true },
    { value: "signal.data.total_price", title: "Total price", isRare: true },
  ];
  const search = (typed: string) => searchChoices(listed, typed, {}).found.map(({ value }) => value);
  expect(search("")).toEqual(["meant.total"]);
  expect(search("total")).toEqual(["meant.total"]);
  expect(search("price")).toEqual(["signal.data.total_price"]);
});
