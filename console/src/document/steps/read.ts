/** Reads a journey's stages as steps. */
import { emailVersionPaths } from "../email-test";
import type { Action, EntryRule, Journey, Stage, Transition } from "../model";
import type { Value } from "../nodes";
import type { ActionStep, Answer, Branch, ChoiceStep, EndStep, Flow, Fork, Gap, GapItem, Move } from "./flow";
import { type Origin, TRIGGER, findJoins, firstStages, orderStages } from "./graph";
import { findObstacle } from "./obstacles";
import {
  awaitedCustomerChange,
  entryActions,
  findStageByName,
  isEndWithoutActions,
  onwardTransitions,
  transitionActions,
} from "./stages";

/** `reason` is a sentence that says why the journey can only be drawn as stages. */
export type StepsReading = { flow: Flow; reason?: undefined } | { flow?: undefined; reason: string };

const moveId = ({ stage, way }: Move) => `${stage.name}/${way.number}`;

const gapItem = (gap: Gap): GapItem => ({ kind: "gap", id: `gap ${Object.values(gap).join("/")}`, gap });
const moveGap = ({ stage, way }: Move) => gapItem({ at: "way", stage: stage.name, way: way.number });
const answerOf = (move: Move): Answer => ({ kind: "answer", id: `answer ${moveId(move)}`, ...move });

const endStep = (stage: Stage, via?: Move): EndStep => ({
  kind: "end",
  id: via ? `end after ${moveId(via)}` : `end ${stage.name}`,
  stage,
  via,
});

export const actionStep = (stage: Stage, action: Action, way?: Transition): ActionStep => ({
  kind: "action",
  id: `action ${stage.name}/${action.path.slice(2).join("/")}`,
  stage,
  action,
  way,
});

export function choiceKind(stage: Stage): ChoiceStep["kind"] {
  if (stage.split !== undefined) return "split";
  const onlyTests =
    stage.ways.length > 1 && stage.ways.every(({ trigger, stays }) => trigger === "condition" && !stays);
  return onlyTests && stage.ways.some(({ otherwise }) => otherwise) ? "question" : "wait";
}

/** A stage's wait, question or split, with only what its title needs. */
export const bareChoiceStep = (stage: Stage): ChoiceStep => ({
  kind: choiceKind(stage),
  id: `choice ${stage.name}`,
  stage,
  ways: onwardTransitions(stage),
  endings: [],
  restarts: [],
  meanwhile: [],
});

/** Adds the items of one branch, given the stage at which the branch rejoins the others. */
type BranchWriter = (branch: Branch, join: Stage | undefined) => void;

class FlowReader {
  /** The stages that are drawn already, or are kept for the place below a fork. */
  private readonly taken = new Set<Stage>();
  private jumps = 0;

  constructor(
    private readonly journey: Journey,
    private readonly root: Value,
    private readonly joins: ReadonlyMap<Origin, Stage>,
  ) {}

  read(): Flow {
    const { journey } = this;
    const starts = firstStages(journey);
    const withSteps = starts.filter((stage) => !isEndWithoutActions(stage));
    const drawn = withSteps.length > 0 ? withSteps : starts;
    const rulesOf = (start: Stage): EntryRule[] =>
      journey.entry.filter(({ stage = journey.stages[0]?.name }) => stage === start.name);

    const rules = starts.length === 0 ? journey.entry : drawn.flatMap(rulesOf);
    const flow: Flow = { items: [{ kind: "trigger", id: "trigger", rules }], rejoins: false };
    const writers = drawn.map((stage): BranchWriter => (branch, join) => {
      if (drawn.length > 1) branch.items.push({ kind: "entry", id: `entry ${stage.name}`, rules: rulesOf(stage) });
      branch.items.push(gapItem({ at: "entry", stage: stage.name }));
      this.enter(branch, stage, join);
    });
    this.fork(flow, TRIGGER, writers, undefined);
    return flow;
  }

  private fork(parent: Branch, origin: Origin, writers: BranchWriter[], outerJoin: Stage | undefined) {
    if (writers.length <= 1) {
      writers[0]?.(parent, outerJoin);
      return;
    }

    const join = this.joins.get(origin);
    if (join) this.taken.add(join);
    const branches = writers.map((write) => {
      const branch: Branch = { items: [], rejoins: false };
      write(branch, join ?? outerJoin);
      return branch;
    });
    parent.items.push({ kind: "fork", branches });

    if (!join) {
      parent.rejoins = branches.some(({ rejoins }) => rejoins);
      return;
    }
    parent.items.push(gapItem({ at: "stage", stage: join.name, index: 0 }));
    this.addStage(parent, join, outerJoin);
  }

  private enter(branch: Branch, stage: Stage, join: Stage | undefined, via?: Move) {
    if (isEndWithoutActions(stage)) branch.items.push(endStep(stage, via));
    else if (stage === join) branch.rejoins = true;
    else if (this.taken.has(stage)) branch.items.push({ kind: "jump", id: `jump ${(this.jumps += 1)}`, stage });
    else this.addStage(branch, stage, join);
  }

  /** The cards of a list of actions, each with its position. The versions of a tested email stand side by side. */
  private readActions(stage: Stage, actions: Action[], way?: Transition): [number, ActionStep | Fork][] {
    return actions.flatMap((action, index): [number, ActionStep | Fork][] => {
      const paths = emailVersionPaths(this.root, action.path);
      if (paths.length === 1) return [[index, actionStep(stage, action, way)]];
      if (paths[0]?.at(-1) !== action.path.at(-1)) return [];

      const versions = actions.slice(index, index + paths.length);
      const branches = versions.map((version) => ({ items: [actionStep(stage, version, way)], rejoins: true }));
      return [[index, { kind: "fork", branches }]];
    });
  }

  private follow(branch: Branch, move: Move, join: Stage | undefined) {
    const { stage, way } = move;
    for (const [index, item] of this.readActions(stage, transitionActions(stage, way), way)) {
      addGap(branch, gapItem({ at: "way", stage: stage.name, way: way.number, index }));
      branch.items.push(item);
    }
    addGap(branch, moveGap(move));

    const next = findStageByName(this.journey, way.to);
    if (next) this.enter(branch, next, join, move);
    else branch.items.push({ kind: "open", id: `open ${moveId(move)}`, ...move });
  }

  private addStage(branch: Branch, stage: Stage, join: Stage | undefined) {
    this.taken.add(stage);
    const actions = entryActions(stage);
    const gapAt = (index: number) => gapItem({ at: "stage", stage: stage.name, index });
    for (const [index, item] of this.readActions(stage, actions)) {
      if (index > 0) branch.items.push(gapAt(index));
      branch.items.push(item);
    }

    const choice = this.readChoice(stage);
    const last = stage.end === undefined ? choice : endStep(stage);
    if (last && actions.length > 0) branch.items.push(gapAt(actions.length));
    if (last) branch.items.push(last);
    if (stage.end !== undefined) return;

    const ways = onwardTransitions(stage);
    if (ways.length === 0) {
      addGap(branch, gapItem({ at: "open", stage: stage.name }));
      branch.items.push({ kind: "open", id: `open ${stage.name}`, stage });
      return;
    }

    const isLabelled = ways.length > 1 || stage.split !== undefined;
    const writers = ways
      .filter((way) => !choice?.endings.some(({ answer }) => answer.way === way))
      .map((way): BranchWriter => (own, ownJoin) => {
        if (isLabelled) own.items.push(answerOf({ stage, way }));
        this.follow(own, { stage, way }, ownJoin);
      });
    this.fork(branch, stage, writers, join);
  }

  /** Undefined if the stage only leads on, so that an arrow says it all. */
  private readChoice(stage: Stage): ChoiceStep | undefined {
    const ways = onwardTransitions(stage);
    const onArrows = new Set([...entryActions(stage), ...ways.flatMap((way) => transitionActions(stage, way))]);
    const meanwhile = stage.actions.filter((action) => !onArrows.has(action)).map((one) => actionStep(stage, one));
    const restarts = stage.ways.filter(({ to }) => to === stage.name);

    const leadsOn = stage.ways.length === 1 && (ways[0]?.otherwise || awaitedCustomerChange(this.root, stage));
    if (meanwhile.length === 0 && (leadsOn || stage.ways.length === 0)) return undefined;

    const kind = choiceKind(stage);
    const endings = this.findEndings(stage, kind).map(({ way, end }) => ({
      answer: answerOf({ stage, way }),
      gap: moveGap({ stage, way }),
      end: endStep(end, { stage, way }),
    }));
    return { kind, id: `choice ${stage.name}`, stage, ways, endings, restarts, meanwhile };
  }

  /** The transitions that become lines on the card, which keeps the drawing narrow. At least one remains an arrow. */
  private findEndings(stage: Stage, kind: ChoiceStep["kind"]) {
    const ways = onwardTransitions(stage);
    const endings = ways.flatMap((way) => {
      const end = findStageByName(this.journey, way.to);
      return end && isEndWithoutActions(end) && transitionActions(stage, way).length === 0 ? { way, end } : [];
    });
    const allEnd = endings.length === ways.length;
    if (kind === "split" || (ways.length <= 2 && (kind === "question" || allEnd))) return [];

    const lines = allEnd ? endings.slice(0, -1) : endings;
    // A question takes the first answer that fits, so its answers must stay in order.
    return kind === "question" ? lines.filter(({ way }, index) => way === ways[index]) : lines;
  }
}

/** A stage without a card would otherwise put two gaps on one arrow. */
function addGap(branch: Branch, gap: GapItem) {
  if (branch.items.at(-1)?.kind !== "gap") branch.items.push(gap);
}

export function readSteps(journey: Journey): StepsReading {
  const root = journey.definition;
  const obstacle = findObstacle(journey, root);
  if (obstacle !== undefined) return { reason: obstacle };

  const sorted = orderStages(journey);
  if ("loop" in sorted) return { reason: `Customers can return to “${sorted.loop.title}”.` };

  const stray = journey.stages.find((stage) => !sorted.order.includes(stage) && !isEndWithoutActions(stage));
  if (stray) return { reason: `Nothing leads to “${stray.title}”.` };

  return { flow: new FlowReader(journey, root, findJoins(journey, sorted.order)).read() };
}
