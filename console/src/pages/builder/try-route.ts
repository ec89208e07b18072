// A test customer's route through the journey, for the canvas.
import { type Journey, isWithinPath } from "../../document";
import type { DiagramSelection, TestRoute } from "../../components/drawing";
import type { TriedTest } from "../../api";
import { parsePlace } from "../../document/place";
import { isGeneratedJourney } from "../../format/states";

/** The transition, deadline or group at a place such as `stage/applied/transition/1`. */
function transitionAt(journey: Journey, place: string): DiagramSelection[] {
  const { stage: name, part, index = 0 } = parsePlace(place);
  const stage = journey.stages.find((one) => one.name === name);
  const list = { transition: ["transitions"], deadline: ["deadline"], split: ["split", "groups"] }[part];
  if (!stage || !list) return [];
  // A single deadline is written without a list.
  const way = stage.ways.find(({ path }) => isWithinPath([...stage.path, ...list, index], path));
  return way ? [{ stage: stage.name, way: way.number }] : [];
}

/** The route of the customer's latest run, if they have entered. */
export function latestTestRoute(test: TriedTest | undefined, journey: Journey): TestRoute | undefined {
  const parts = test?.steps.flatMap(({ entries }) => entries.flatMap((entry) => entry.parts)) ?? [];
  const own = parts.filter((part) => !isGeneratedJourney(part.journey));
  const latest = own.findLast(({ events }) => events.some(({ what }) => what.case === "started"))?.execution;
  const stages: string[] = [];
  const ways: DiagramSelection[] = [];
  let ended = false;
  for (const { what } of parts.flatMap(({ execution, events }) => (execution === latest ? events : []))) {
    if (what.case === "started") stages.push(what.value.stage);
    if (what.case === "acted") ways.push(...transitionAt(journey, what.value.place));
    if (what.case === "ended") ended = true;
    if (what.case === "moved") {
      stages.push(what.value.to);
      ways.push(...transitionAt(journey, what.value.cause?.place ?? ""));
    }
  }
  return stages.length === 0 ? undefined : { badge: ended ? "Test ended here" : "Test customer", stages, ways };
}
