// The fixed journeys and customers that tests and screenshots use.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Api, consoleDirectory, type Receiver, waitUntil } from "./server";

export const workspace = "default";

const example = (path: string) => readFileSync(join(consoleDirectory, "..", "examples", path), "utf8");

/** A journey whose action fails permanently while the webhook receiver returns errors. */
const scoreJourney = `
journey: score
title: Credit score
entry:
  - on: loans.request.filed
stages:
  - stage: filed
    enter:
      - webhook: { to: scoring, body: { customer: "{{ customer.id }}" }, await: score }
    transitions:
      - { to: scored, when: action.score.status == "done" }
      - { to: by_hand, on: desk.ticket.opened }
      - { to: by_hand, after: 5d }
  - { stage: scored, end: converted }
  - { stage: by_hand, title: Checked by hand, end: lost }
`;

const encode = (value: object) => new TextEncoder().encode(JSON.stringify(value));

export interface Step {
  who: string;
  type: string;
  data?: object;
  attributes?: object;
  source?: string;
  /** Days ago. */
  ago?: number;
  /** The name of the identifier. */
  by?: string;
}

/** Unique to each run, so that tests can be repeated against the same server. */
export const runId = Date.now().toString(36);

let sentCount = 0;
/** Signals per call, few enough that a busy machine responds within the deadline. */
const SIGNALS_PER_CALL = 250;

export async function send(api: Api, steps: readonly Step[], space = workspace) {
  const now = Date.now();
  for (let at = 0; at < steps.length; at += SIGNALS_PER_CALL) {
    const signals = steps
      .slice(at, at + SIGNALS_PER_CALL)
      .map(({ who, type, data = {}, attributes, source = "web", ago = 0, by = "email" }) => {
        sentCount += 1;
        return {
          id: `${runId}-${sentCount}`,
          source,
          type,
          time: BigInt(Math.round(now - ago * 86_400_000)) * 1_000n,
          identifiers: [
            { name: by, value: who },
            ...(by === "email" ? [] : [{ name: "email", value: `${who}@example.com` }]),
          ],
          data: encode(data),
          attributes: attributes ? encode(attributes) : new Uint8Array(),
        };
      });
    const { results } = await api.signals.sendBatch({ workspace: space, signals });
    const wrong = results.find(({ result }) => result.case !== "receipt");
    if (wrong) throw new Error(`a signal was refused: ${JSON.stringify(wrong.result.value)}`);
  }
}

export const publish = (api: Api, text: string, actor: string, space = workspace, tests = "") =>
  api.journeys.publish({ workspace: space, text, actor, tests });

/** The customers that tests refer to by name. */
const people: Step[] = [
  {
    who: "ada@example.com",
    type: "web.signup",
    data: { plan: "pro" },
    attributes: { country: "NL", name: "Ada Lovelace" },
    ago: 3,
  },
  { who: "ada@example.com", type: "web.email.confirmed", ago: 2.9 },
  { who: "ada@example.com", type: "Shop.Order.updated", data: { status: "open", total: 45 }, source: "shop", ago: 1.2 },
  { who: "ada@example.com", type: "web.page.seen", ago: 0.5 },
  { who: "bo@example.com", type: "web.signup", data: { plan: "basic" }, ago: 1 },
  { who: "cleo@example.com", type: "web.signup", data: { plan: "pro" }, ago: 9 },
  { who: "cleo@example.com", type: "web.email.confirmed", ago: 8.5 },
  { who: "cleo@example.com", type: "Shop.Order.updated", data: { status: "paid", total: 60 }, source: "shop", ago: 6 },
  { who: "<b>eve</b>@example.com", type: "web.signup", data: { plan: "<img src=x onerror=alert(1)>" }, ago: 4 },
  { who: "dan@example.com", type: "web.sigup", ago: 0.1 },
];

/** Generates `count` customers. Each one's index decides how far they get. */
function generateCustomers(count: number): Step[] {
  return Array.from({ length: count }, (_, at) => {
    const who = `customer${String(at).padStart(5, "0")}@example.com`;
    const ago = 1 + ((at * 7) % 280) / 10;
    const order = { status: at % 4 === 0 ? "open" : "paid", total: 20 + (at % 90) };
    const steps: Step[] = [{ who, type: "web.signup", data: { plan: at % 3 === 0 ? "pro" : "basic" }, ago }];
    if (at % 5 < 4) steps.push({ who, type: "web.email.confirmed", ago: ago * 0.8 });
    if (at % 5 < 2) steps.push({ who, type: "Shop.Order.updated", data: order, source: "shop", ago: ago * 0.4 });
    if (at % 50 === 7) steps.push({ who, type: "crm.person.deleted", source: "crm", ago: ago * 0.2 });
    return steps;
  }).flat();
}

/** Applications for a loan, in the journey of examples/colour. */
function loanApplications(count: number): Step[] {
  return Array.from({ length: count }, (_, at) => {
    const who = String(213_000 + at);
    const by = "application_id";
    const id = { application_id: who };
    const ago = 1 + ((at * 11) % 130) / 10;
    const step = (type: string, source: string, data: object, part: number, attributes?: object): Step => ({
      who,
      by,
      type,
      source,
      data: { ...data, ...id },
      ago: ago * part,
      attributes,
    });
    const amount = 5_000 + (at % 9) * 2_500;
    const steps = [step("web.form.submitted", "web", { form: "loan", amount }, 1, { country: at % 2 ? "NL" : "BE" })];
    if (at % 4 > 0) steps.push(step("docs.file.uploaded", "docs", { kind: "kyc", agent: "Kim" }, 0.7));
    if (at % 4 > 1)
      steps.push(step("desk.check.passed", "desk", {}, 0.5), step("books.account.opened", "books", {}, 0.4));
    if (at % 8 === 1) steps.push(step("crm.lead.lost", "crm", {}, 0.3));
    if (at % 8 === 3) {
      steps.push(step("Books.Invoice.updated", "books", { Status: "Paid" }, 0.2));
      steps.push(step("Desk.Department.updated", "desk", { Status: "Active" }, 0.1));
    }
    return steps;
  }).flat();
}

export interface SeedSize {
  crowd: number;
  applications: number;
}

/** Creates customers in `score` whose action has failed permanently, then makes `receiver` succeed again. */
export async function seedFailedActions(api: Api, receiver: Receiver, names: readonly string[], space = workspace) {
  const patience = { attempts: 2, backoffFirstMs: 50, backoffMaxMs: 100, timeoutMs: 2_000, breakerFailures: 1_000 };
  const endpoint = { name: "scoring", url: receiver.url, ...patience };
  await api.journeys.putEndpoint({ workspace: space, endpoint, actor: "Kim" });
  await publish(api, scoreJourney, "Kim", space);
  receiver.works = false;
  const filed = names.map((name) => ({ who: `${name}@example.com`, type: "loans.request.filed", source: "loans" }));
  await send(api, filed, space);
  await waitUntil("the actions that fail", async () => {
    const { executions } = await api.executions.list({ workspace: space, journey: "score", incident: true });
    return executions.length === names.length;
  });
  receiver.works = true;
}

/** Seeds a server with the sample journeys and customers. */
export async function seed(api: Api, receiver: Receiver, size: SeedSize) {
  receiver.works = true;
  await api.journeys.putEndpoint({ workspace, endpoint: { name: "scoring", url: receiver.url }, actor: "Kim" });
  await publish(api, example("welcome/journey.yaml"), "Ada");
  await publish(api, example("colour/journey.yaml"), "Kim", workspace, example("colour/colour.test.yaml"));
  await send(api, [...people, ...generateCustomers(size.crowd), ...loanApplications(size.applications)]);
  await waitUntil("webhooks", async () => {
    const { states } = await api.journeys.listEndpoints({ workspace });
    return states.every((state) => state.running + state.waiting === 0n);
  });
  await seedFailedActions(api, receiver, ["finn", "gro", "hal"]);
}

/** Lets broadcasts reach customers who were never asked, for stories that are not about consent. */
export const waiveConsent = (api: Api, workspace: string) =>
  api.templates.putContactPolicy({ workspace, actor: "Ada", text: "require_consent: none\n" });
