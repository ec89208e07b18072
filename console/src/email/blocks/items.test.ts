import { expect, test } from "vitest";
import { readsItemOutsideList, sampleLists } from "./items";
import { copyBlock, createBlock } from "./model";

const inside = createBlock({ kind: "button", label: '{{ item.product.name | default: "" }} {{ item.cost | money }}' });
const outside = copyBlock(inside);
const list = createBlock({ kind: "repeat", loop: { item: "item", list: "vars.cart.lines" } }, {}, [inside]);
const body = createBlock({ kind: "body" }, {}, [list, outside]);

test("a block that reads an item is reported only outside its list", () => {
  expect([inside, list, outside].map((block) => readsItemOutsideList(body, block))).toEqual([false, false, true]);
});

test("sample entries have the fields that the repeated blocks show", () => {
  const lines = [
    { product: { name: "Item product name 1" }, cost: 10 },
    { product: { name: "Item product name 2" }, cost: 20 },
  ];
  expect(sampleLists(body)).toEqual({ cart: { lines } });
});
