import react from "@vitejs/plugin-react";
import { defineConfig, type Rolldown } from "vite";
import { securityHeaders } from "./policy.ts";

// Where `sojourn dev` answers.
const server = process.env.SOJOURN_SERVER ?? "http://127.0.0.1:7410";
// The name under which the page was opened is passed on: the server refuses calls of pages of another origin.
const proxy = { "^/(sojourn\\.v1\\.|mail/i/)": { target: server, changeOrigin: false } };

/** Whether the builder's workbench imports a module of its folder, directly or not, other than on demand. */
function isInWorkbench(id: string, context: Rolldown.ChunkingContext, seen = new Set<string>()): boolean {
  if (!id.includes("/pages/builder/") || seen.has(id)) return false;
  const importers = context.getModuleInfo(id)?.importers ?? [];
  return id.endsWith("/workbench.tsx") || importers.some((one) => isInWorkbench(one, context, seen.add(id)));
}

const customerModules = [
  "/customers_pb.ts",
  "/message_events_pb.ts",
  "/suppressions_pb.ts",
  "/api/customers/service.ts",
  "/api/customers/tags.ts",
];

const isCustomerModule = (id: string) => customerModules.some((path) => id.endsWith(path));

const customersChunk: Rolldown.CodeSplittingGroup = {
  name: "customer-service",
  test: isCustomerModule,
  includeDependenciesRecursively: false,
};

// With any group defined, the code that every page needs stays in one file only if it is a group too.
const initialChunk: Rolldown.CodeSplittingGroup = {
  name: "index",
  tags: ["$initial"],
  // api/index.ts re-exports these services, but only some pages use them. If a schema in this group imported one, they
  // would form a cycle and the page would stay blank.
  test: (id) => !id.endsWith("/signals_pb.ts") && !isCustomerModule(id),
  includeDependenciesRecursively: false,
};

/**
 * Modules that many pages share, in one file. The bundler would give each a tiny file of its own, and over HTTP/1.1 a
 * browser fetches only six at a time. The group includes whatever they import, so it cannot be part of a cycle.
 */
const sharedChunk = (name: string, paths: string[]): Rolldown.CodeSplittingGroup => ({
  name,
  test: (id) => paths.some((path) => id.includes(`/console/src/${path}`)),
});

const helpersChunk = sharedChunk("helpers", [
  "format/",
  "api/analytics/long-reports.ts",
  "api/audiences/audience-list.ts",
  "api/core/legacy.ts",
  "api/customers/customer-fields.ts",
  "api/customers/start-download.ts",
  "api/journeys/journey-ids.ts",
  "api/journeys/titles.ts",
  "api/messaging/tracking.ts",
  "api/signals/signal-titles.ts",
  "api/workspaces/brand.ts",
  "components/inline-code.tsx",
  "components/submit.ts",
  "document/duration.ts",
  "document/ids.ts",
  "document/minor-units.ts",
  "document/outcomes.ts",
  "document/signal-type.ts",
  "document/values.ts",
]);

const modelChunk = sharedChunk("model", ["document/model.ts", "api/signals/wording.ts"]);

const revenueChunk = sharedChunk("revenue", ["api/analytics/results.ts", "revenue/amounts.tsx", "revenue/status.tsx"]);

const countsChunk = sharedChunk("counts", [
  "api/analytics/daily.ts",
  "api/analytics/goals.ts",
  "components/journey-cells.tsx",
  "pages/home/counts.tsx",
]);

const correctionsChunk = sharedChunk("corrections", ["api/journeys/corrections.ts"]);

const pickersChunk = sharedChunk("pickers", [
  "api/signals/meanings.ts",
  "api/signals/signal-choices.ts",
  "components/combobox",
  "components/conditions/controls.tsx",
  "components/field-picker.tsx",
  "document/condition-edit.ts",
]);

// Each part that loads on demand would otherwise split the workbench's code further, and small files compress badly.
const workbenchChunk: Rolldown.CodeSplittingGroup = {
  debugName: "workbench",
  name: (id, context) => (isInWorkbench(id, context) ? "workbench" : null),
  includeDependenciesRecursively: false,
};

export default defineConfig({
  plugins: [react()],
  build: {
    target: ["es2022", "chrome123", "firefox120", "safari17.5"],
    assetsInlineLimit: 0,
    chunkSizeWarningLimit: 2000,
    modulePreload: { polyfill: false },
    rolldownOptions: {
      output: {
        codeSplitting: {
          groups: [
            initialChunk,
            customersChunk,
            helpersChunk,
            modelChunk,
            pickersChunk,
            revenueChunk,
            countsChunk,
            correctionsChunk,
            workbenchChunk,
          ],
        },
      },
    },
  },
  worker: { format: "es" },
  server: { host: "127.0.0.1", port: 7480, proxy },
  preview: { host: "127.0.0.1", port: 7481, proxy, headers: securityHeaders },
});
