// A path definition as the form sees it. The YAML text is the source of truth: edits keep its comments and key order.
import { type Document, isCollection, isMap, isSeq, parseDocument } from "yaml";

export const triggerKinds = ["on", "all", "sequence"] as const;
export type Trigger = (typeof triggerKinds)[number];

export interface Stage {
  name: string;
  trigger: Trigger;
  signals: string[];
  within: string;
  where: string;
}

export interface Definition {
  title: string;
  stages: Stage[];
  touchpoints: string[];
  variables: { name: string; from: string }[];
  goal: string | undefined;
  order: string[];
  endsAfter: string;
  endsAt: string[];
  keepsRepeats: boolean;
  /** The imported logs whose signals count, with `null` for the signals of no log. If it is empty, all count. */
  logs: (string | null)[];
}

type PathSegment = string | number;
export type Edit = (document: Document) => void;

class UnsupportedShapeError extends Error {}

function textOf(value: unknown): string {
  if (value === undefined || value === null) return "";
  if (typeof value === "string") return value;
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  throw new UnsupportedShapeError();
}

function parseFields(value: unknown): Record<string, unknown> {
  if (value === undefined || value === null) return {};
  if (typeof value !== "object" || Array.isArray(value)) throw new UnsupportedShapeError();
  return value as Record<string, unknown>;
}

const toList = (value: unknown): unknown[] =>
  Array.isArray(value) ? value : value === undefined || value === null ? [] : [value];
const toStringList = (value: unknown) => toList(value).map(textOf);

function parseStage(value: unknown): Stage {
  const fields = parseFields(value);
  const trigger = triggerKinds.find((key) => key in fields) ?? "on";
  return {
    name: textOf(fields.stage),
    trigger,
    signals: toStringList(fields[trigger]),
    within: textOf(fields.within),
    where: textOf(fields.where),
  };
}

/** Returns nothing if the text has a syntax error, an alias or a shape that the form cannot show. */
export function parseDefinition(text: string): Definition | undefined {
  const document = parseDocument(text);
  if (document.errors.length > 0 || !isMap(document.contents)) return undefined;
  try {
    const fields = parseFields(document.toJS({ maxAliasCount: 0 }));
    if (fields.stages !== undefined && fields.stages !== null && !Array.isArray(fields.stages)) return undefined;
    const ends = parseFields(fields.ends);
    return {
      title: textOf(fields.title),
      stages: toList(fields.stages).map(parseStage),
      touchpoints: toStringList(fields.touchpoints),
      variables: Object.entries(parseFields(fields.variables)).map(([name, source]) => ({
        name,
        from: textOf(typeof source === "object" ? parseFields(source).from : source),
      })),
      goal: fields.goal === undefined || fields.goal === null ? undefined : textOf(fields.goal),
      order: toStringList(fields.order),
      endsAfter: textOf(ends.after),
      endsAt: toStringList(ends.at),
      keepsRepeats: fields.repeats === "keep",
      logs: toList(fields.logs).map((log) => (log === null ? null : textOf(log))),
    };
  } catch (error) {
    // The parser reports an alias as a ReferenceError.
    if (error instanceof UnsupportedShapeError || error instanceof ReferenceError) return undefined;
    throw error;
  }
}

export function applyEdit(text: string, edit: Edit): string {
  const document = parseDocument(text);
  edit(document);
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

export const starterDefinition = (name: string, title: string | undefined) =>
  applyEdit(`paths: ${JSON.stringify(name)}\n`, (document) => {
    document.set("paths", document.createNode(name));
    if (title) document.set("title", title);
  });

/** Sets a value, even an empty one. */
const setValue =
  (path: readonly PathSegment[], value: string | readonly (string | null)[]): Edit =>
  (document) => {
    const parent = path.slice(0, -1);
    if (parent.length > 0 && !isCollection(document.getIn(parent))) document.setIn(parent, document.createNode({}));
    document.setIn(path, typeof value === "string" ? value : document.createNode(value, { flow: true }));
  };

/** Removes a key or a list item, and its parent if nothing is left in it. */
export const removeAndPrune =
  (path: readonly PathSegment[]): Edit =>
  (document) => {
    const parent = document.getIn(path.slice(0, -1));
    if (!isCollection(parent)) return;
    parent.delete(path.at(-1));
    if (path.length > 1 && parent.items.length === 0) document.deleteIn(path.slice(0, -1));
  };

/** Sets an optional value, or removes it if it is empty. */
export const setOrRemove = (path: readonly PathSegment[], value: string | readonly string[]): Edit =>
  value.length === 0 ? removeAndPrune(path) : setValue(path, value);

/** Makes a definition of imported logs count the signals that belong to no log too, or stops that. */
export function setCountsLiveSignals({ logs }: Definition, counts: boolean): Edit {
  const imported = logs.filter((log) => log !== null);
  return setValue(["logs"], counts ? [...imported, null] : imported);
}

export const addStage =
  (name: string): Edit =>
  (document) => {
    if (!isSeq(document.get("stages"))) document.set("stages", document.createNode([]));
    document.addIn(["stages"], document.createNode({ stage: name, on: [] }));
  };

export const setSignals = (index: number, stage: Stage, signals: readonly string[]) =>
  setValue(["stages", index, stage.trigger], signals);

export const setTrigger =
  (index: number, stage: Stage, trigger: Trigger): Edit =>
  (document) => {
    setValue(["stages", index, trigger], stage.signals)(document);
    for (const key of triggerKinds) if (key !== trigger) removeAndPrune(["stages", index, key])(document);
    if (trigger === "on") removeAndPrune(["stages", index, "within"])(document);
  };

export const moveStage =
  (from: number, to: number): Edit =>
  (document) => {
    const stages = document.get("stages");
    if (isSeq(stages)) stages.items.splice(to, 0, ...stages.items.splice(from, 1));
  };

/** Points the goal, the order and the ends at a stage's new name, or drops them from it if `name` is missing. */
function updateReferences(document: Document, definition: Definition, index: number, name?: string) {
  const { stages, goal, order, endsAt } = definition;
  const old = stages[index]?.name;
  // While a name is being typed, it may briefly equal that of another stage, which keeps its references.
  if (old === undefined || stages.some((other, at) => at !== index && other.name === old)) return;
  if (goal === old) (name === undefined ? removeAndPrune(["goal"]) : setValue(["goal"], name))(document);

  const renamed = (steps: readonly string[]) => steps.flatMap((step) => (step === old ? (name ?? []) : step));
  if (order.includes(old)) setOrRemove(["order"], renamed(order))(document);
  if (endsAt.includes(old)) setOrRemove(["ends", "at"], renamed(endsAt))(document);
}

export const renameStage =
  (definition: Definition, index: number, name: string): Edit =>
  (document) => {
    setValue(["stages", index, "stage"], name)(document);
    updateReferences(document, definition, index, name);
  };

export const removeStage =
  (definition: Definition, index: number): Edit =>
  (document) => {
    removeAndPrune(["stages", index])(document);
    updateReferences(document, definition, index);
  };

export const setVariable =
  (name: string, from: string): Edit =>
  (document) => {
    const path = ["variables", name];
    setValue(isMap(document.getIn(path)) ? [...path, "from"] : path, from)(document);
  };

/** The name under which the server would publish a text. */
export function definitionName(text: string): unknown {
  const document = parseDocument(text);
  return document.errors.length === 0 ? document.get("paths") : undefined;
}
