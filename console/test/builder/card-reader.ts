// Reads a journey only by the words and arrows on its cards, as a marketer would.
import { parseJourney } from "../../src/document";
import { titledJourney } from "../../src/document/wording/titled-journey";
import { type Branch, type FlowBox, isChoice, isStep, listBoxes } from "../../src/document/steps/flow";
import { readSteps } from "../../src/document/steps/read";
import { answerLabel, describeStep, timingLabel } from "../../src/document/steps/words";
import { emptyVocabulary } from "../../src/document/wording/sentences";

/** A card or a + that a customer passes. */
export interface Stop {
  box: FlowBox;
  title: string;
  notes: string[];
  /** The label of the path that the customer takes from here, and the labels of all its paths. */
  answer?: string;
  answers?: string[];
  /** The cards inside a wait. */
  meanwhile?: { title: string; timing: string }[];
}

export function readCards(text: string) {
  const reading = parseJourney(text);
  if (!("journey" in reading)) throw new Error(`unreadable:\n${text}`);
  const journey = titledJourney(reading.journey, emptyVocabulary);
  const { flow, reason } = readSteps(journey);
  if (!flow) throw new Error(`${reason}\n${text}`);
  const wording = { vocabulary: emptyVocabulary, root: journey.definition };

  function stopAt(box: FlowBox): Stop {
    const { title, notes } = isStep(box) ? describeStep(box, wording, () => undefined) : { title: "", notes: [] };
    if (!isChoice(box)) return { box, title, notes };

    const answers = box.ways.map((way) => answerLabel(box, way, wording));
    const meanwhile = box.meanwhile.map((one) => ({ title: stopAt(one).title, timing: timingLabel(one, wording) }));
    return { box, title, notes, answers, meanwhile };
  }

  /** What follows each box, down to the ends. */
  const routesFrom = new Map<FlowBox, () => Stop[][]>();
  function link(items: Branch["items"], after: () => Stop[][]): () => Stop[][] {
    const [item, ...others] = items;
    if (!item) return after;

    const rest = link(others, after);
    if (item.kind === "fork") {
      const branches = item.branches.map((branch) => link(branch.items, branch.rejoins ? rest : () => [[]]));
      return () => branches.flatMap((routes) => routes());
    }

    const routes = (): Stop[][] => {
      if (item.kind === "jump") {
        const target = listBoxes(flow as Branch).find(
          (box) => isStep(box) && "stage" in box && box.stage === item.stage,
        );
        const from = target && routesFrom.get(target);
        if (!from) throw new Error(`no card for ${item.stage.name}:\n${text}`);
        return from();
      }

      const endings = isChoice(item) ? item.endings.map(({ answer, gap, end }) => [answer, gap, end].map(stopAt)) : [];
      return [...endings, ...rest()].map((route) => {
        const [next] = route;
        if (!isChoice(item) || next?.box.kind !== "answer") return [stopAt(item), ...route];
        return [{ ...stopAt(item), answer: answerLabel(item, next.box.way, wording) }, ...route.slice(1)];
      });
    };
    routesFrom.set(item, routes);
    return routes;
  }

  return { journey, flow, wording, routes: link(flow.items, () => [[]])() };
}
