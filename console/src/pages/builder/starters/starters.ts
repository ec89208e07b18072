// The starter journeys. They are read from examples/, which the demo and the examples' own tests use too.
import { type Value, parsePlainValue, textOf, valueAt } from "../../../document";

const starterFiles = import.meta.glob<string>("/examples/{webinar,cart,home-loan,property,onboarding}/*.yaml", {
  query: "?raw",
  import: "default",
  eager: true,
});

const starterFolders = ["webinar", "cart", "onboarding", "home-loan", "property"];

export interface Starter {
  id: string;
  title: string;
  description: string;
  text: string;
  tests: string;
}

function loadStarter(folder: string): Starter {
  const own = Object.entries(starterFiles).filter(([path]) => path.startsWith(`/examples/${folder}/`));
  const text = starterFiles[`/examples/${folder}/journey.yaml`] ?? "";
  const value: Value | undefined = parsePlainValue(text);
  return {
    id: textOf(valueAt(value, ["journey"])),
    title: textOf(valueAt(value, ["title"])),
    description: textOf(valueAt(value, ["description"])),
    text,
    tests: own.find(([path]) => path.endsWith(".test.yaml"))?.[1] ?? "",
  };
}

export const starters = starterFolders.map(loadStarter);
