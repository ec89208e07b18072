import { QueryClientProvider } from "@tanstack/react-query";
import { renderToStaticMarkup } from "react-dom/server";
import { expect, onTestFinished, test, vi } from "vitest";
import { queryClient } from "../../../api";
import { setDeveloperMode } from "../../../components/developer-mode";
import { type Path, type Value, isMap, itemPaths, parseJourney, valueAt, isWithinPath } from "../../../document";
import { actionKinds } from "../../../document/actions";
import definition from "../../../document/journey.schema.json";
import { type Schema, schemasAt } from "../../../document/schema";
import { type FormContextValue, FormContext } from "./context";
import { loadForms } from "./on-demand";
import { parseValue, formatValue } from "./pairs";
import { SidePanel } from "./panel";

/** Has every kind of trigger, wait and action. It sets few optional keys: a form must offer them while they are absent. */
const sample = `
journey: sample
goal: { stage: done }
reentry: { restart: true }
entry: [{ on: a }, { joins: a }, { leaves: a }, { date: customer.x }]
exit: [{ on: b }, { joins: a }, { leaves: a }]
variables: { total: {} }
stages:
  - stage: open
    enter: [${Object.keys(actionKinds).map((kind) => `{ ${kind}: { ${kind === "log" ? "to: x" : ""} } }`)}]
    repeat: [{ every: { days: 1, weeks: 1, months: 1, years: 1 } }]
    remind: [{ before: vars.x, by: [1h, { days: 1, weeks: 1, months: 1 }] }]
    deadline: [{ after: { field: vars.x } }, { after: { date: 2027-01-01 } }, { after: { business: 8h } }]
    transitions:
      - { to: done, on: a }
      - { to: done, joins: a }
      - { to: done, leaves: a }
      - { to: done, all: [a] }
      - { to: done, sequence: [a, { joins: a }, { leaves: a }] }
      - { to: done, absent: a }
      - { to: done, idle: a }
      - { to: done, at: vars.x }
      - { to: done, otherwise: true }
  - { stage: choose, split: { name: offer, groups: [{ group: a, share: 100, to: done }], metrics: [{ on: a }] } }
  - { stage: done, end: converted }
`;

/** A journey has only one goal, so the other kind needs a sample of its own. */
const signalGoalSample = `
journey: sample
instance_key: signal.data.id
reentry: { wait: 1d }
goal: { on: a, amount: signal.data.total }
stages: [{ stage: done, end: neutral }]
`;

/** Roles are offered once an action goes to members. */
const membersSample = `
journey: sample
stages: [{ stage: open, enter: [{ email: { to: { members: [admin] } } }, { signal: { to: { members: [admin] } } }] }]
`;

const pathsIn = (value: Value | undefined, path: Path): Path[] => [
  path,
  ...(isMap(value)
    ? Object.keys(value).map((key) => [...path, key])
    : itemPaths(value, []).map((index) => [...path, ...index])
  ).flatMap((child) => pathsIn(valueAt(value, child.slice(-1)), child)),
];

/** The side panel's HTML, with each selection and each list item expanded. */
function renderForms(text: string): string {
  const reading = parseJourney(text);
  if (!("journey" in reading)) throw new Error(reading.unreadable.message);
  const { journey, value } = reading;
  const known: FormContextValue["known"] = {
    stages: [],
    endpoints: [],
    signals: [],
    variables: [],
    templates: [],
    topics: [["news", "News"]],
    operations: [],
    fields: [],
    properties: new Map(),
    received: new Map(),
    values: new Map(),
  };
  const callbacks = { open: vi.fn(), act: vi.fn(), select: vi.fn(), showProblem: vi.fn() };
  const html = pathsIn(value, []).map((opened) => {
    const stage = opened[0] === "stages" ? journey.stages[Number(opened[1])] : undefined;
    const way = stage?.ways.find(({ path }) => isWithinPath(opened, path));
    const form: FormContextValue = {
      journey,
      value,
      known,
      signalData: { received: known.received, templates: new Map() },
      takenIds: [],
      publishedStages: [],
      problems: [],
      opened,
      ...callbacks,
    };
    return renderToStaticMarkup(
      <QueryClientProvider client={queryClient}>
        <FormContext value={form}>
          <SidePanel stage={stage} way={way} close={vi.fn()} />
        </FormContext>
      </QueryClientProvider>,
    );
  });
  return html.join("");
}

/** The paths of all fields that the side panel shows. */
function renderedPaths(text: string): Path[] {
  const paths = new Set([...renderForms(text).matchAll(/data-path="([^"]+)"/g)].map((match) => match[1] ?? ""));
  return [...paths].map((path) => path.split(".").map((step) => (/^\d+$/.test(step) ? Number(step) : step)));
}

/** Every object schema that lists keys, by where it is defined. */
function objectsIn(schema: Schema, name: string): [string, Schema][] {
  if (!schema.properties) return [];
  return [
    [name, schema],
    ...Object.entries(schema.properties).flatMap(([key, child]) => objectsIn(child, `${name}.${key}`)),
  ];
}

test("every key of the journey schema has a form field", { timeout: 60_000 }, async () => {
  setDeveloperMode(true);
  onTestFinished(() => setDeveloperMode(false));
  await loadForms();
  // Rendering them once loads the fields that are imported on demand.
  renderedPaths("journey: a\nstages: [{ stage: b, transitions: [{ to: b, at: x }, { to: b, after: { days: 1 } }] }]");
  renderedPaths("journey: a\nstages: [{ stage: b, enter: [{ email: {} }] }]");
  await vi.dynamicImportSettled();
  const offered = new Map<Schema, Set<string>>();
  for (const path of [sample, signalGoalSample, membersSample].flatMap((text) => renderedPaths(text))) {
    for (const [index, key] of path.entries()) {
      for (const owner of schemasAt(path.slice(0, index)))
        offered.set(owner, (offered.get(owner) ?? new Set()).add(String(key)));
    }
  }
  const objects = Object.entries({ Journey: definition, ...definition.$defs }).flatMap(([name, schema]) =>
    objectsIn(schema as Schema, name),
  );
  const missing = objects.flatMap(([name, schema]) =>
    Object.keys(schema.properties ?? {}).flatMap((key) => (offered.get(schema)?.has(key) ? [] : `${name}.${key}`)),
  );
  expect(objects.length).toBeGreaterThan(10);
  // Catching up, and sparing those whose email was untracked, are right for nearly everyone, so only the text can turn them off.
  expect(missing).toEqual(["Journey.reorder_within", "Transition.if_untracked"]);
});

test("the forms show the signals that update a variable", () => {
  const html = renderForms("journey: a\nvariables: { b: { on: c } }\nstages: []");
  expect(html).toContain("Updated by");
});

test.each([
  ["enter: [{ email: { required: true } }]", 'selected="">Cancel it if it is a reminder'],
  ["enter: [{ email: { only_in_stage: true } }]", 'selected="">Always cancel it'],
  ["remind: [{ do: [{ email: { only_in_stage: false } }] }]", 'selected="">Send it anyway'],
])(
  "the form for the action %s shows whether it is still sent after the customer leaves the stage",
  async (actions, answer) => {
    await loadForms();
    expect(renderForms(`journey: a\nstages: [{ stage: b, ${actions} }]`)).toContain(answer);
  },
);

test.each<Value>([
  "plain",
  "{{ customer.id }}",
  "5",
  5,
  "007",
  true,
  "true",
  '"quoted"',
  " padded ",
  "two\nlines",
  ["a"],
  { a: 1 },
  "",
])("the value %j keeps its type when it is shown and typed again", (value) =>
  expect(parseValue(formatValue(value))).toEqual(value),
);
