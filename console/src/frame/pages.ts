// Maps routes to page components, which are loaded on demand.
import { type ComponentType, createElement, lazy, useState } from "react";
import type { Route, WorkspaceRoute } from "../routing";

type PageOf<P extends Route["page"]> = ComponentType<{ place: Extract<WorkspaceRoute, { page: P }> }>;
export type AnyPage = ComponentType<{ place: WorkspaceRoute }>;

const load = {
  home: () => import("../pages/home/home"),
  alerts: () => import("../pages/alerts/alerts"),
  paths: () => import("../pages/paths/paths"),
  definitions: () => import("../pages/paths/definitions/list"),
  definition: () => import("../pages/paths/definitions/editor"),
  analytics: () => import("../pages/paths/analytics/dashboard"),
  dashboard: () => import("../pages/paths/analytics/saved"),
  journeys: () => import("../pages/journeys/list"),
  journey: () => import("../pages/journeys/journey"),
  executions: () => import("../pages/executions/list"),
  execution: () => import("../pages/executions/execution"),
  batches: () => import("../pages/batches/batches"),
  records: () => import("../pages/paths/records"),
  export: () => import("../pages/export/export"),
  customer: () => import("../pages/executions/customer"),
  customers: () => import("../pages/customers/customers"),
  logImport: () => import("../pages/log-import/log-import"),
  customerImport: () => import("../pages/lists/import"),
  enrol: () => import("../pages/lists/enrol"),
  audiences: () => import("../pages/audiences/audiences"),
  audience: () => import("../pages/audiences/audience"),
  audienceEditor: () => import("../pages/audiences/editor"),
  broadcasts: () => import("../pages/broadcasts/broadcasts"),
  newBroadcast: () => import("../pages/broadcasts/new-broadcast"),
  catalogue: () => import("../pages/signals/catalogue"),
  feed: () => import("../pages/signals/feed"),
  builder: () => import("../pages/builder/builder"),
  templates: () => import("../pages/templates/list"),
  template: () => import("../pages/templates/template"),
  inbox: () => import("../pages/inbox/inbox"),
  suppressions: () => import("../pages/suppressions/suppressions"),
  tasks: () => import("../pages/tasks/tasks"),
  signals: () => import("../pages/signals/signals"),
  integrations: () => import("../pages/settings/integrations"),
  hooks: () => import("../pages/hooks/hooks"),
  cluster: () => import("../pages/cluster/cluster"),
  settings: () => import("../pages/settings/settings"),
  nowhere: () => import("../pages/nowhere/nowhere"),
};

const ahead: (() => Promise<void>)[] = [];

/**
 * Wraps a lazily loaded page. A prefetched page bypasses `React.lazy`, which would still suspend and could delay it by
 * 300 ms.
 */
function page<P extends Route["page"]>(loads: () => Promise<{ default: PageOf<P> }>): AnyPage {
  // The cast is safe, because a page only ever receives its own kind of route.
  const late = lazy(loads) as unknown as AnyPage;
  let ready: AnyPage | undefined;
  ahead.push(async () => {
    ready = (await loads()).default as unknown as AnyPage;
  });
  return function Page({ place }) {
    // Choose once per mount, because switching components would reset the page's state.
    const [shown] = useState(() => ready ?? late);
    return createElement(shown, { place });
  };
}

export const pages: Partial<Record<Route["page"], AnyPage>> & { nowhere: AnyPage } = {
  home: page<"home">(load.home),
  alerts: page<"alerts">(load.alerts),
  paths: page<"paths">(load.paths),
  definitions: page<"definitions">(load.definitions),
  definition: page<"definition">(load.definition),
  analytics: page<"analytics">(load.analytics),
  dashboard: page<"dashboard">(load.dashboard),
  journeys: page<"journeys">(load.journeys),
  journey: page<"journey">(load.journey),
  executions: page<"executions">(load.executions),
  execution: page<"execution">(load.execution),
  batches: page<"batches">(load.batches),
  records: page<"records">(load.records),
  export: page<"export">(load.export),
  customer: page<"customer">(load.customer),
  customers: page<"customers">(load.customers),
  "log-import": page<"log-import">(load.logImport),
  "customer-import": page<"customer-import">(load.customerImport),
  enrol: page<"enrol">(load.enrol),
  audiences: page<"audiences">(load.audiences),
  audience: page<"audience">(load.audience),
  "audience-editor": page<"audience-editor">(load.audienceEditor),
  broadcasts: page<"broadcasts">(load.broadcasts),
  "new-broadcast": page<"new-broadcast">(load.newBroadcast),
  catalogue: page<"catalogue">(load.catalogue),
  feed: page<"feed">(load.feed),
  builder: page<"builder">(load.builder),
  templates: page<"templates">(load.templates),
  template: page<"template">(load.template),
  inbox: page<"inbox">(load.inbox),
  suppressions: page<"suppressions">(load.suppressions),
  tasks: page<"tasks">(load.tasks),
  signals: page<"signals">(load.signals),
  integrations: page<"integrations">(load.integrations),
  hooks: page<"hooks">(load.hooks),
  cluster: page<"cluster">(load.cluster),
  settings: page<"settings">(load.settings),
  nowhere: page<"nowhere">(load.nowhere),
};

/** Prefetches the other pages while the browser is idle, so that they open immediately. */
export function fetchAhead() {
  const idle = globalThis.requestIdleCallback ?? ((work: () => void) => setTimeout(work, 500));
  for (const fetch of ahead) idle(() => void fetch().catch(() => undefined));
}
