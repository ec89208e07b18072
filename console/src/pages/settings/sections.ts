// The sections of Settings, in the order of its navigation.
import { type ComponentType, lazy } from "react";
import type { SettingsPart, WorkspaceRoute } from "../../routing";
import type { Session } from "../../api/access/session";

export interface SectionProps {
  place: Extract<WorkspaceRoute, { page: "settings" }>;
  workspace: string;
}

export const SECTION_GROUPS = ["Account", "Workspace", "System"] as const;

export interface Section {
  id: SettingsPart;
  title: string;
  group: (typeof SECTION_GROUPS)[number];
  /** The permission that it needs, in this workspace or, for `cluster.*`, on the cluster. */
  needs?: string;
  /** Whether it is only for people who are logged in. */
  personal?: boolean;
  page: ComponentType<SectionProps>;
}

export const SECTIONS: Section[] = [
  { id: "me", title: "Profile", group: "Account", page: lazy(() => import("./profile")) },
  {
    id: "security",
    title: "Password and sessions",
    group: "Account",
    personal: true,
    page: lazy(() => import("./security")),
  },
  { id: "company", title: "Company", group: "Workspace", page: lazy(() => import("./company")) },
  { id: "quotas", title: "Quotas", group: "Workspace", page: lazy(() => import("./quotas")) },
  { id: "restrictions", title: "Restrictions", group: "Workspace", page: lazy(() => import("./restrictions")) },
  { id: "people", title: "People", group: "Workspace", needs: "members.read", page: lazy(() => import("./people")) },
  {
    id: "applications",
    title: "Applications",
    group: "Workspace",
    needs: "members.read",
    page: lazy(() => import("./applications")),
  },
  {
    id: "profiles",
    title: "Permission profiles",
    group: "Workspace",
    needs: "members.read",
    page: lazy(() => import("./profiles")),
  },
  {
    id: "messaging",
    title: "Messaging",
    group: "Workspace",
    needs: "journeys.read",
    page: lazy(() => import("./messaging")),
  },
  {
    id: "identity",
    title: "Identity",
    group: "Workspace",
    needs: "signals.read",
    page: lazy(async () => ({ default: (await import("./identity")).IdentitySection })),
  },
  {
    id: "endpoints",
    title: "Endpoints",
    group: "Workspace",
    needs: "endpoints.read",
    page: lazy(async () => ({ default: (await import("./endpoints")).EndpointsSection })),
  },
  {
    id: "streams",
    title: "Event streams",
    group: "Workspace",
    needs: "endpoints.read",
    page: lazy(() => import("./streams")),
  },
  {
    id: "secrets",
    title: "Secrets",
    group: "Workspace",
    needs: "endpoints.read",
    page: lazy(() => import("./secrets")),
  },
  { id: "audit", title: "Audit trail", group: "Workspace", needs: "audit.read", page: lazy(() => import("./audit")) },
  {
    id: "erasures",
    title: "Erasures",
    group: "Workspace",
    needs: "customers.erase",
    page: lazy(() => import("./erasures")),
  },
  {
    id: "protection",
    title: "Data protection",
    group: "Workspace",
    needs: "workspace.write",
    page: lazy(() => import("./data-protection")),
  },
  {
    id: "sending",
    title: "Email sending",
    group: "System",
    needs: "cluster.access",
    page: lazy(() => import("./sending")),
  },
  {
    id: "providers",
    title: "Login providers",
    group: "System",
    needs: "cluster.read",
    page: lazy(() => import("./providers")),
  },
  {
    id: "licences",
    title: "Licences",
    group: "System",
    page: lazy(async () => ({ default: (await import("./licences")).LicencesSection })),
  },
];

export function isAvailable({ needs, personal }: Section, session: Session, workspace: string): boolean {
  if (personal && !session.person) return false;
  return needs === undefined || session.can(needs, needs.startsWith("cluster.") ? "*" : workspace);
}
