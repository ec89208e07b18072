// The starter journeys. They are read from examples/, which the demo and the examples' own tests use too.
import { type Value, parsePlainValue, textOf, valueAt } from "../../../document";

const starterFiles = import.meta.glob<string>(
  // Without the demo's translations, which would keep its wording after the author has rewritten the default.
  ["/examples/brand.md", "/examples/{webinar,cart,home-loan,property,onboarding}/*.{yaml,md}", "!**/*.de.md"],
  { query: "?raw", import: "default", eager: true },
);

const starterFolders = ["webinar", "cart", "onboarding", "home-loan", "property"];

export interface Starter {
  id: string;
  title: string;
  description: string;
  text: string;
  tests: string;
  /** By name. The layout comes first, because it must be saved before the templates that use it. */
  templates: { name: string; text: string }[];
}

function loadStarter(folder: string): Starter {
  const own = Object.entries(starterFiles).filter(([path]) => path.startsWith(`/examples/${folder}/`));
  const text = starterFiles[`/examples/${folder}/journey.yaml`] ?? "";
  const value: Value | undefined = parsePlainValue(text);
  const markdown = [
    ["/brand.md", starterFiles["/examples/brand.md"] ?? ""] as const,
    ...own.filter(([path]) => path.endsWith(".md")),
  ];
  return {
    id: textOf(valueAt(value, ["journey"])),
    title: textOf(valueAt(value, ["title"])),
    description: textOf(valueAt(value, ["description"])),
    text,
    tests: own.find(([path]) => path.endsWith(".test.yaml"))?.[1] ?? "",
    templates: markdown.map(([path, source]) => ({
      name: path.slice(path.lastIndexOf("/") + 1, -".md".length),
      text: source,
    })),
  };
}

export const starters = starterFolders.map(loadStarter);

/** A starter's template for a cluster below feature level 9: without its language, optional blocks and formatted prices. */
export const withoutLiquid = (text: string) =>
  text
    .replace(/^Language: .*\n/m, "")
    .replace(/^\{% if .*?^\{% endif %\}\n+/gms, "")
    .replace(/\{\{ (\S+) \| money: "GBP" \}\}/g, "£{{ $1 }}");
