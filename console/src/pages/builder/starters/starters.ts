// The starter journeys. They are read from examples/, which the demo and the examples' own tests use too.
import { type Value, applyChanges, parsePlainValue, setAtPath, textOf, valueAt } from "../../../document";
import { duplicateJourney } from "../../../document/duplicate";
import { firstUnusedId, slugify } from "../../../document/ids";
import { BLANK_TITLE } from "../gestures";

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

/** The text that replaces a blank journey. It keeps that journey's time zone, and a name that has already been typed. */
export function starterText(starter: Starter, blank: string, takenIds: readonly string[]): string {
  const typed = textOf(valueAt(parsePlainValue(blank), ["title"]));
  const title = typed === "" || typed === BLANK_TITLE ? starter.title : typed;
  const copy = duplicateJourney(starter.text, firstUnusedId(slugify(title, "journey"), takenIds), title);
  const zone = valueAt(parsePlainValue(copy), ["zone"]) ?? valueAt(parsePlainValue(blank), ["zone"]);
  return zone === undefined ? copy : applyChanges(copy, setAtPath(copy, ["zone"], zone));
}
