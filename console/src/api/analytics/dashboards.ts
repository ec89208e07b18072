// Dashboards and their computed cards. docs/reference/dashboard-files.md describes the keys.
import type { PropertyConditions } from "../../routing/conditions";
import { type Dashboard, Dashboards } from "../generated/sojourn/v1/dashboards_pb";
import { type ApiQueryOptions, queryClient, useRead } from "../core/read";
import { useLongReport } from "./long-reports";
import type { PurchaseRule } from "./purchase";

export * from "../generated/sojourn/v1/dashboards_pb";

export type CardType =
  "number" | "bar" | "line" | "pivot" | "funnel" | "time_to_convert" | "cohort" | "attribution" | "emails";
export type Metric =
  "paths" | "customers" | "events" | "drop_offs" | "conversion" | "wait" | "duration" | "sum" | "mean" | "distinct";

export type ComparisonPeriod = "none" | "previous" | "year";
export type Unit = "percent" | "duration" | { currency?: string; suffix?: string; decimals?: number };

export type { MatchOperators, MatchValue, PropertyConditions } from "../../routing/conditions";

type Activities = string | readonly string[];
/** An event of a funnel or cohort. */
export type EventStep = Activities | { is?: Activities; where?: PropertyConditions };

/** A menu above a dashboard's cards. */
export interface Filter {
  title: string;
  by: string;
}

/** The values chosen in a filter. The empty string means "not set". */
export interface FilterSelection {
  title: string;
  values: string[];
}

/** The measure of a card, or of one term in its formula. */
export interface MeasureTerm {
  metric?: Metric;
  variable?: string;
  activities?: readonly string[];
  where?: PropertyConditions;
}

export interface Card extends MeasureTerm {
  title: string;
  type: CardType;
  wide?: boolean;
  paths?: string;
  stages_of?: string;
  signals_of?: string;
  messages?: boolean;
  version?: number;
  details?: boolean;
  hide?: readonly string[];
  filter?: readonly unknown[];
  goals?: readonly string[];
  variables?: Readonly<Record<string, string>>;
  purchase?: PurchaseRule;
  items?: string;
  period?: string;
  period_of?: "starts" | "events";
  compare?: ComparisonPeriod;
  formula?: string;
  terms?: Readonly<Record<string, MeasureTerm>>;
  unit?: Unit;
  by?: string;
  split?: string;
  split_at?: "first" | "last" | number;
  steps?: readonly EventStep[];
  window?: string;
  step_windows?: readonly (string | null)[];
  strict?: boolean;
  same?: string;
  periods?: number;
  of?: "customers" | "paths";
  start?: EventStep;
  return?: EventStep;
  model?: string;
  credit?: "next" | "every";
  channels?: readonly string[];
  channel?: string;
}

export interface DashboardDefinition {
  position?: number;
  period?: string;
  time_zone?: string;
  compare?: ComparisonPeriod;
  filters?: readonly Filter[];
  exclude?: readonly PropertyConditions[];
  cards: readonly Card[];
}

/** The most cards that a dashboard can have. */
export const MAX_CARDS = 50;
/** The most terms that a formula can have. */
export const MAX_FORMULA_TERMS = 8;
/** The most filters that a dashboard can have. */
export const MAX_FILTERS = 8;

export const parseDashboardDefinition = ({ definition }: Dashboard): DashboardDefinition =>
  (JSON.parse(definition) as DashboardDefinition | null) ?? { cards: [] };

export const useDashboards = (workspace: string) => useRead(Dashboards.method.list, { workspace }, { every: 15_000 });

export interface CardsRequest {
  workspace: string;
  /** The file of the saved dashboard that has these cards and settings. The server keeps its last result. */
  savedText?: string;
  cards: readonly Card[];
  period?: string;
  timeZone?: string;
  compare?: ComparisonPeriod;
  filters?: readonly Filter[];
  selections?: FilterSelection[];
  exclude?: readonly PropertyConditions[];
  audience?: string;
}

export function toRunRequest(run: CardsRequest) {
  const { workspace, cards, period, timeZone, compare, filters, selections, exclude, audience } = run;
  const text = run.savedText ?? JSON.stringify({ dashboard: "cards", compare, filters, exclude, cards });
  return { workspace, text, period, timeZone, filters: selections, audience };
}

/** Computes cards in one call. They are returned with the result, so that a result is never shown for other cards. */
export const useCards = (run: CardsRequest, options: ApiQueryOptions = {}) =>
  useLongReport(Dashboards.method.run, toRunRequest(run), (result) => ({ cards: run.cards, result }), {
    every: 30_000,
    ...options,
  });

/** Reloads the list after a change. A dashboard is recomputed only if its file has changed. */
export const refreshDashboards = () =>
  queryClient.invalidateQueries({ queryKey: [Dashboards.typeName, Dashboards.method.list.name] });
