// Maps routes to page components, which are loaded on demand.
import { type ComponentType, createElement, lazy, useState } from "react";
import type { Route, WorkspaceRoute } from "../routing";

type PageComponent<P extends Route["page"]> = ComponentType<{ place: Extract<WorkspaceRoute, { page: P }> }>;
export type AnyPage = ComponentType<{ place: WorkspaceRoute }>;

const pageLoaders = {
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
  orderImport: () => import("../pages/log-import/order-import"),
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
  newJourney: () => import("../pages/builder/ready/page"),
  builder: () => import("../pages/builder/builder"),
  templates: () => import("../pages/templates/list"),
  template: () => import("../pages/templates/template"),
  inbox: () => import("../pages/inbox/inbox"),
  suppressions: () => import("../pages/suppressions/suppressions"),
  transactional: () => import("../pages/transactional/transactional"),
  tasks: () => import("../pages/tasks/tasks"),
  signals: () => import("../pages/signals/signals"),
  integrations: () => import("../pages/settings/integrations"),
  hooks: () => import("../pages/hooks/hooks"),
  forms: () => import("../pages/hooks/forms/forms"),
  cluster: () => import("../pages/cluster/cluster"),
  settings: () => import("../pages/settings/settings"),
  nowhere: () => import("../pages/nowhere/nowhere"),
};

const prefetchers: (() => Promise<void>)[] = [];

/**
 * Wraps a lazily loaded page. A prefetched page bypasses `React.lazy`, which would still suspend and could delay it by
 * 300 ms.
 */
function lazyPage<P extends Route["page"]>(loads: () => Promise<{ default: PageComponent<P> }>): AnyPage {
  // The cast is safe, because a page only ever receives its own kind of route.
  const late = lazy(loads) as unknown as AnyPage;
  let ready: AnyPage | undefined;
  prefetchers.push(async () => {
    ready = (await loads()).default as unknown as AnyPage;
  });
  return function Page({ place }) {
    // Choose once per mount, because switching components would reset the page's state.
    const [shown] = useState(() => ready ?? late);
    return createElement(shown, { place });
  };
}

export const pageComponents: Partial<Record<Route["page"], AnyPage>> & { nowhere: AnyPage } = {
  home: lazyPage<"home">(pageLoaders.home),
  alerts: lazyPage<"alerts">(pageLoaders.alerts),
  paths: lazyPage<"paths">(pageLoaders.paths),
  definitions: lazyPage<"definitions">(pageLoaders.definitions),
  definition: lazyPage<"definition">(pageLoaders.definition),
  analytics: lazyPage<"analytics">(pageLoaders.analytics),
  dashboard: lazyPage<"dashboard">(pageLoaders.dashboard),
  journeys: lazyPage<"journeys">(pageLoaders.journeys),
  journey: lazyPage<"journey">(pageLoaders.journey),
  executions: lazyPage<"executions">(pageLoaders.executions),
  execution: lazyPage<"execution">(pageLoaders.execution),
  batches: lazyPage<"batches">(pageLoaders.batches),
  records: lazyPage<"records">(pageLoaders.records),
  export: lazyPage<"export">(pageLoaders.export),
  customer: lazyPage<"customer">(pageLoaders.customer),
  customers: lazyPage<"customers">(pageLoaders.customers),
  "order-import": lazyPage<"order-import">(pageLoaders.orderImport),
  "log-import": lazyPage<"log-import">(pageLoaders.logImport),
  "customer-import": lazyPage<"customer-import">(pageLoaders.customerImport),
  enrol: lazyPage<"enrol">(pageLoaders.enrol),
  audiences: lazyPage<"audiences">(pageLoaders.audiences),
  audience: lazyPage<"audience">(pageLoaders.audience),
  "audience-editor": lazyPage<"audience-editor">(pageLoaders.audienceEditor),
  broadcasts: lazyPage<"broadcasts">(pageLoaders.broadcasts),
  "new-broadcast": lazyPage<"new-broadcast">(pageLoaders.newBroadcast),
  catalogue: lazyPage<"catalogue">(pageLoaders.catalogue),
  feed: lazyPage<"feed">(pageLoaders.feed),
  "new-journey": lazyPage<"new-journey">(pageLoaders.newJourney),
  builder: lazyPage<"builder">(pageLoaders.builder),
  templates: lazyPage<"templates">(pageLoaders.templates),
  template: lazyPage<"template">(pageLoaders.template),
  inbox: lazyPage<"inbox">(pageLoaders.inbox),
  suppressions: lazyPage<"suppressions">(pageLoaders.suppressions),
  transactional: lazyPage<"transactional">(pageLoaders.transactional),
  tasks: lazyPage<"tasks">(pageLoaders.tasks),
  signals: lazyPage<"signals">(pageLoaders.signals),
  integrations: lazyPage<"integrations">(pageLoaders.integrations),
  hooks: lazyPage<"hooks">(pageLoaders.hooks),
  forms: lazyPage<"forms">(pageLoaders.forms),
  cluster: lazyPage<"cluster">(pageLoaders.cluster),
  settings: lazyPage<"settings">(pageLoaders.settings),
  nowhere: lazyPage<"nowhere">(pageLoaders.nowhere),
};

/** Prefetches the other pages while the browser is idle, so that they open immediately. */
export function prefetchPages() {
  const idle = globalThis.requestIdleCallback ?? ((work: () => void) => setTimeout(work, 500));
  for (const fetch of prefetchers) idle(() => void fetch().catch(() => undefined));
}
