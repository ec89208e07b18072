import { useId } from "react";
import { Link, requiredPermission, type Route, usePermissions, useRoute } from "../routing";
import { useRead } from "../api";
import { Templates } from "../api/messaging/templates";
import { Icon, type IconName, ScreenReaderText } from "../components";
import style from "./frame.module.css";
import { useProblems } from "./problems";
import { SavedViews } from "./views";
import { WorkspaceSwitcher } from "./workspace-switcher";

interface NavigationEntry {
  to: Route;
  label: string;
  icon: IconName;
  /** Other pages on which this entry is highlighted. */
  also?: Route["page"][];
}

const homeEntries: NavigationEntry[] = [{ to: { page: "home" }, label: "Home", icon: "home" }];

const navigationGroups: Record<string, NavigationEntry[]> = {
  Engage: [
    { to: { page: "journeys" }, label: "Journeys", icon: "journeys", also: ["journey", "builder"] },
    { to: { page: "broadcasts" }, label: "Broadcasts", icon: "send", also: ["new-broadcast"] },
    { to: { page: "templates" }, label: "Templates", icon: "email", also: ["template"] },
    { to: { page: "tasks" }, label: "Tasks", icon: "tasks" },
    { to: { page: "inbox" }, label: "Inbox", icon: "inbox" },
  ],
  People: [
    {
      to: { page: "customers" },
      label: "Customers",
      icon: "customers",
      also: ["customer", "customer-import", "enrol"],
    },
    { to: { page: "audiences" }, label: "Audiences", icon: "audience", also: ["audience", "audience-editor"] },
    { to: { page: "forms" }, label: "Sign-up forms", icon: "form" },
    {
      to: { page: "executions", filter: {}, order: "started", newest: true },
      label: "Records",
      icon: "executions",
      also: ["execution", "batches", "records", "export"],
    },
    { to: { page: "suppressions" }, label: "Suppression list", icon: "blocked" },
  ],
  Insight: [
    { to: { page: "analytics" }, label: "Analytics", icon: "figures", also: ["dashboard"] },
    { to: { page: "paths" }, label: "Path Finder", icon: "paths", also: ["definitions", "definition", "log-import"] },
    { to: { page: "alerts" }, label: "Alerts", icon: "bell" },
  ],
  Data: [
    { to: { page: "catalogue" }, label: "Signals", icon: "signals", also: ["feed", "signals"] },
    { to: { page: "integrations" }, label: "Integrations", icon: "plug", also: ["hooks"] },
  ],
};

const administrationEntries: NavigationEntry[] = [
  { to: { page: "cluster" }, label: "Cluster", icon: "cluster" },
  { to: { page: "settings", part: "me" }, label: "Settings", icon: "settings" },
];

interface NavigationGroupProps {
  title?: string;
  entries: NavigationEntry[];
  problems: ReturnType<typeof useProblems>;
  close: () => void;
}

function NavigationGroup({ title, entries, problems, close }: NavigationGroupProps) {
  const route = useRoute();
  const id = useId();
  // Path Finder's reports are part of Analytics.
  const current = route.page === "paths" && route.view === "figures" ? "analytics" : route.page;
  if (entries.length === 0) return null;
  return (
    <>
      {title && (
        <p id={id} className={style.group}>
          {title}
        </p>
      )}
      <ul aria-labelledby={title && id}>
        {entries.map(({ to, label, icon, also = [] }) => (
          <li key={label}>
            <Link to={to} aria-current={[to.page, ...also].includes(current) ? "page" : undefined} onClick={close}>
              <Icon name={icon} />
              {label}
              {problems[to.page] && (
                <span className={style.dot} title={problems[to.page]}>
                  <ScreenReaderText>, {problems[to.page]}</ScreenReaderText>
                </span>
              )}
            </Link>
          </li>
        ))}
      </ul>
    </>
  );
}

export function Navigation({ open, close }: { open: boolean; close: () => void }) {
  const { workspace } = useRoute();
  const problems = useProblems(workspace);
  const can = usePermissions();
  const inbox = useRead(Templates.method.listInbox, { workspace, limit: 1 }, { every: false }).data;
  const group = (entries: NavigationEntry[], title?: string) => (
    <NavigationGroup
      key={title}
      title={title}
      entries={entries.filter(({ to }) => can(requiredPermission(to)) && (to.page !== "inbox" || inbox?.enabled))}
      problems={problems}
      close={close}
    />
  );
  return (
    <nav id="navigation" aria-label="Pages" className={`${style.nav} ${open ? style.open : ""}`}>
      <Link to={{ page: "home" }} className={style.brand} onClick={close}>
        <img src="/icon.svg" alt="" />
        Sojourn
      </Link>
      <WorkspaceSwitcher close={close} />
      <div className={style.groups}>
        {group(homeEntries)}
        {Object.entries(navigationGroups).map(([title, entries]) => group(entries, title))}
        <SavedViews close={close} />
      </div>
      <div className={style.administration}>{group(administrationEntries)}</div>
    </nav>
  );
}
