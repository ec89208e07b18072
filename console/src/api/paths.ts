// The reports of Path Finder, which come as JSON. docs/paths.md says what each figure means.
import { conditionOf, conditionsOf, rangeOf, thisHour } from "../address/conditions";
import { call } from "./client";
import { Paths } from "./generated/sojourn/v1/paths_pb";
import { type AskOptions, type Read, keyOf, useAnswer, useRead } from "./read";

/** Times between two events, in seconds; without any there is only `n`. */
export interface Times {
  n: number;
  sum?: number;
  median?: number;
  p95?: number;
}

export interface Follows extends Times {
  from: string;
  to: string;
  cases: number;
}

export interface Variant {
  path: string[];
  count: number;
  median: number;
  /** The share of customers on this path and those before it. */
  cum_share: number;
}

/** `[step, from, to, cases]`. */
export type Link = readonly [step: number, from: string, to: string, cases: number];

export interface FunnelStep {
  step: string[];
  reached: number;
  dropped: number | null;
  /** With a window, how many of `dropped` still have time for the next step. */
  in_progress?: number | null;
  from_prev: Times | null;
  from_first: Times | null;
}

export interface Funnel {
  mode: "loose" | "window" | "strict";
  steps: FunnelStep[];
}

/** `[from, to, times, seconds]`. */
export type Wait = readonly [from: string, to: string, times: number, seconds: number];

/** A path, and the customer who took it. */
export interface Case {
  case: string;
  /** What the name is, such as `email`; servers of earlier versions do not say it. */
  identifier?: string;
  /** Which of the customer's paths it is, from 1. */
  path: number;
  events: number;
  first: string;
  first_event: string;
  last: string;
  last_event: string;
  duration_s: number;
  /** What is known of the case, where the path definition has variables. */
  vars?: Readonly<Record<string, string>>;
}

/** One figure of each group. */
export type Two<T = number> = readonly [first: T, second: T];

/** What comes after an activity, in two groups. */
export interface FollowsOfTwo {
  from: string;
  /** `__END__`: nothing does. */
  to: string;
  times: Two;
  cases: Two;
  /** Of all that follows `from`. */
  share: Two<number | null>;
  share_differs: boolean;
  median: Two<number | null>;
  wait_differs: boolean;
}

export interface Compared {
  cases: Two;
  /** Each group needs so many. */
  least_cases: number;
  duration: { median: Two<number | null>; differs: boolean };
  goal?: { cases: Two; share: Two<number | null>; differs: boolean };
  activities: { activity: string; cases: Two; share: Two<number | null>; differs: boolean }[];
  follows: FollowsOfTwo[];
}

export interface Conformance {
  /** `from_top_variants`: it is made of the most frequent paths, not of a journey. */
  model: { from_top_variants?: number; covers_cases?: number };
  edge_check: {
    conforming_cases: number;
    bad_edges: (readonly [from: string, to: string, times: number])[];
    bad_starts: Record<string, number>;
    bad_ends: Record<string, number>;
  };
}

export interface Reports {
  summary: {
    cases: number;
    events: number;
    variants: number;
    first_event: string | null;
    last_event: string | null;
  };
  totals: { cases: number; customers: number; events: number; converted?: number };
  warnings: { message: string; affects_filter: boolean }[];
  activities: Record<string, { cases: number; events: number }>;
  start_activities: Record<string, number>;
  end_activities: Record<string, number>;
  dfg: Follows[];
  variants: { top: Variant[]; total: number; needed_for_80pct_cases: number; singletons: number };
  throughput: Times;
  sankey: Link[];
  sankey_collapsed: Link[];
  paths_from: { cases: number; links: Link[] };
  paths_to: { cases: number; links: Link[] };
  funnel: Funnel[];
  dropoff: Record<string, { cases: number; ends: number; lost: number }>;
  bottlenecks: { by_total_wait: Wait[]; by_median_wait: Wait[] };
  cases: { total: number; customers: number; cases: Case[] };
  compare: Compared;
  conformance: Conformance;
}

export interface Answered<K extends keyof Reports> {
  reports: Pick<Reports, K>;
  missingShards: number;
  dropped: bigint;
}

const every = 30_000;

/** The server waits most of this time for shards without an owner, so it is long only where reports take long. */
let patience = 10_000;

interface Request {
  workspace: string;
  report: string;
  config: string;
  definition: string;
  definitionText: string;
  journey: string;
  version: number;
  model: string;
}

async function ask(request: Request, signal: AbortSignal) {
  const begun = Date.now();
  try {
    return await call(Paths.method.report, request, signal, patience);
  } catch (error) {
    // it is asked again
    if (!signal.aborted && Date.now() - begun >= patience) patience = 60_000;
    throw error;
  }
}

/** Whose paths: those of a definition, or all that are kept. */
export interface Whose {
  workspace: string;
  of?: string;
  /** The text of an unpublished definition. */
  text?: string;
  /** The stages of a journey, instead of signals. */
  stages?: string;
  version?: number;
  /** Only the signals that this journey names. */
  model?: string;
  /** What happened in the stages is an activity, too. */
  details?: boolean;
  /** Without the events of these activities. */
  hide?: readonly string[];
  /** A report configuration, as JSON, that the other keys add to. */
  config?: string;
  /** Only some of them: see `conditionsOf`. */
  only?: readonly string[];
  since?: string;
  until?: string;
  /** Only the events in this time: see `rangeOf`. */
  during?: string;
}

/** The keys of `Whose.config`. Invalid JSON becomes a filter, which the server rejects with an explanation. */
function baseOf({ config = "{}" }: Whose): { filter?: unknown; hide?: unknown } {
  const base: unknown = conditionOf(config);
  return typeof base === "object" && base !== null ? base : { filter: config };
}

function configOf(whose: Whose, config: object): string {
  const base = baseOf(whose);
  const filter = [base.filter ?? [], conditionsOf(whose)].flat();
  const { hide = [], details, during } = whose;
  return JSON.stringify({
    // A number and the list behind it must agree on who still has time.
    as_of: new Date(thisHour()).toISOString(),
    ...(during && { during: rangeOf(during) }),
    ...base,
    ...config,
    ...(details && { details }),
    ...(hide.length > 0 && { hide: [base.hide ?? [], hide].flat() }),
    ...(filter.length > 0 && { filter }),
  });
}

export function reportRequest(whose: Whose, names: readonly string[], config: object): Request {
  const { workspace, of = "", stages = "", version = 0, model = "" } = whose;
  return {
    workspace,
    report: names.join(),
    config: configOf(whose, config),
    definition: of,
    definitionText: whose.text ?? "",
    journey: stages,
    version: stages === "" ? 0 : version,
    model,
  };
}

/** Several reports from one answer, so that their totals agree. */
export function usePathReports<K extends keyof Reports>(
  whose: Whose,
  names: readonly K[],
  config: object = {},
  options: AskOptions = {},
): Read<Answered<K>> {
  const request = reportRequest(whose, names, config);
  const read = async (signal: AbortSignal) => {
    const { report, missingShards, dropped } = await ask(request, signal);
    const json = JSON.parse(report) as Reports;
    // one report comes as it is, several as an object of them
    const reports = (names.length === 1 ? { [names[0] ?? ""]: json } : json) as Pick<Reports, K>;
    return { reports, missingShards: missingShards.length, dropped };
  };
  return useAnswer(keyOf(Paths.method.report, request), read, { every, ...options });
}

/** A journey along these paths, or along the most frequent ones, with what it would do. */
export function usePathDraft(whose: Whose, paths: readonly (readonly string[])[], goals: readonly string[]) {
  const request = {
    workspace: whose.workspace,
    config: configOf(whose, { goals }),
    paths: paths.map((activities) => ({ activities: [...activities] })),
  };
  const read = (signal: AbortSignal) => call(Paths.method.draft, request, signal, 60_000);
  return useAnswer(keyOf(Paths.method.draft, request), read, { every: false });
}

/** The path definitions that are published, by name. */
export const usePathDefinitions = (workspace: string) =>
  useRead(Paths.method.listDefinitions, { workspace }, { every });
