import { expect, test } from "vitest";
import { parseCondition } from "./condition";
import { printCondition } from "./condition-edit";
import { findLinks, groupClicks, linkFilter, requiredLink, withRequiredLink } from "./email-links";

const hats = 'signal.data.url == "https://a.org/hats?a=1&b=2"';
const orders = 'signal.data.url.startsWith("https://a.org/orders/")';

test("each web link in an email is found once, and a personalised link is identified by its fixed prefix", () => {
  const links = findLinks(`
    <a href="https://a.org/hats?a=1&amp;b=2"><img src="x" alt=""></a>
    <a class="b" href='https://a.org/hats?a=1&#38;b=2'> <b>Hats</b> &amp; caps </a>
    <a href="https://a.org/orders/%7B%7B%20vars.id%20%7D%7D"><img src="x" alt="Your order"></a>
    <a href="{{ vars.url }}">Any</a> <a href="unsubscribe:">Leave</a> <a href="mailto:a@a.org">Write</a>`);
  expect(links.map((link) => [linkFilter(link), link.label])).toEqual([
    [hats, "Hats & caps"],
    [orders, "Your order"],
  ]);
});

test("a button's label has neither Outlook's padding nor entities", () => {
  const padding = "<!--[if mso]><i hidden>&emsp;&#8203;</i><![endif]-->";
  const [link] = findLinks(`<a href="https://a.org/">${padding}<span>See what&rsquo;s new &rarr;</span>${padding}</a>`);
  expect(link?.label).toBe("See what’s new →");
});

test("clicks on all variants of a personalised link are summed", () => {
  const links = findLinks('<a href="https://a.org/{{ vars.id }}">Order</a><a href="https://a.org/help">Help</a>');
  const clicked = ["help", "1", "2"].map((path) => ({ url: `https://a.org/${path}`, clicks: 1 }));
  expect(groupClicks(clicked, links)).toEqual([
    { url: "https://a.org/…", label: "Order", clicks: 2 },
    { url: "https://a.org/help", label: "Help", clicks: 1 },
  ]);
});

test("choosing a link in a click filter replaces the previous link and keeps the other conditions", () => {
  const either = "signal.data.a == 1 || signal.data.b == 2";
  const chosen = withRequiredLink(withRequiredLink(either, hats), orders);
  expect(chosen).toBe(`(${either}) && ${orders}`);
  expect(requiredLink(chosen)).toBe(orders);
  expect(withRequiredLink(hats, "")).toBe("");
  expect(requiredLink(`${hats} || signal.data.a == 1`)).toBe("");
});

test("a link-click condition keeps its email and link when printed and parsed", () => {
  for (const parts of [{ link: hats }, { email: 'signal.data.journey == "broadcast.may"', link: orders }]) {
    const row = { kind: "history", signal: "email.clicked", happened: false, within: "7d", ...parts } as const;
    expect(parseCondition(printCondition(row)).items).toMatchObject([row]);
  }
});
